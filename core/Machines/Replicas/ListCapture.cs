using System.Buffers;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>A capture that takes its pieces from a sequence, which it enumerates lazily.</summary>
internal sealed class ListCapture(IEnumerable<byte[]> pieces) : IStateCapture
{
    private readonly IEnumerator<byte[]> _pieces = pieces.GetEnumerator();

    public bool WriteNext(IBufferWriter<byte> output)
    {
        if (!_pieces.MoveNext()) return false;
        output.Write(_pieces.Current);
        return true;
    }

    public void Dispose() => _pieces.Dispose();
}
