using DEngine.Network.Limits;
using DEngine.Protocol.KeyValue;

namespace DEngine.Network.Answers;

/// <summary>
/// The memory of the entries or events that one reader has been given and has not sent yet. It never waits: what it cannot borrow at once is sent from the
/// store, so a slow client that keeps its loan makes no one fail. One thread at a time.
/// </summary>
/// <param name="lender">Shared by the readers of a face.</param>
/// <param name="bytesMax">Of the loan.</param>
internal sealed class AnswerLoan(ByteBudget lender, long bytesMax = AnswerRoom.PieceBytesMax) : IAnswerMemory
{
    private long _bytes;
    private long _share;

    /// <summary>It is above what a connection may hold without asking.</summary>
    public bool IsBorrowed => _share > 0;

    public bool TryHold(long bytes)
    {
        if (_bytes + bytes > bytesMax || !lender.TryHold(ref _share, _bytes + bytes)) return false;
        _bytes += bytes;
        return true;
    }

    public void Repay()
    {
        _bytes = 0;
        lender.Release(ref _share);
    }
}
