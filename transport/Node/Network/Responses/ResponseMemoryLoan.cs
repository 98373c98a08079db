using DEngine.Network.Limits;
using DEngine.Protocol.KeyValue;

namespace DEngine.Network.Responses;

/// <summary>
/// The memory that one reader has borrowed for entries or events that it has not sent yet. It never waits: whatever it cannot borrow immediately is streamed
/// from the store, so a slow client that keeps its loan causes no one else to fail. Not thread-safe.
/// </summary>
/// <param name="lender">The budget that the readers of a front end share.</param>
/// <param name="bytesMax">The maximum size of the loan.</param>
internal sealed class ResponseMemoryLoan(ByteBudget lender, long bytesMax = ResponseMemoryPool.PieceBytesMax) : IResponseMemory
{
    private long _bytes;
    private long _share;

    /// <summary>Whether the loan exceeds what a connection may hold without drawing on the shared budget.</summary>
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
