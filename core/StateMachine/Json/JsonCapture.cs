using System.Buffers;
using System.Text.Json.Serialization.Metadata;

namespace DEngine.Core.StateMachine.Json;

/// <summary>An immutable state as the pieces of one JSON document. Each begins with a byte: 1 if it is the last, else 0.</summary>
internal sealed class JsonCapture<TState>(TState state, JsonTypeInfo<TState> json, int pieceBytes) : IStateCapture
{
    private byte[]? _document;
    private int _written;

    public bool WriteNext(IBufferWriter<byte> output)
    {
        _document ??= Serialize();
        ReadOnlySpan<byte> piece = _document.AsSpan(_written, Math.Min(pieceBytes, _document.Length - _written));
        if (piece.IsEmpty) return false;
        _written += piece.Length;
        output.Write([_written == _document.Length ? (byte)1 : (byte)0]);
        output.Write(piece);
        return true;
    }

    public void Dispose()
    {
    }

    /// <summary>The log is dropped behind a snapshot, so one that does not give the same state back must never be written (U4).</summary>
    private byte[] Serialize()
    {
        try
        {
            return RoundTrip.Write(state, json, "state");
        }
        catch (NotSupportedException unfit)
        {
            throw new CaptureFailedException(unfit.Message, unfit);
        }
    }
}
