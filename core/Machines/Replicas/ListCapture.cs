using System.Buffers;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>Pieces that are made as they are asked for.</summary>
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
