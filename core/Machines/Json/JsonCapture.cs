using System.Buffers;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;

namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// Captures an immutable state as the pieces of one JSON document. Each piece begins with a byte that is 1 for the last piece, and 0 otherwise. The log that a
/// snapshot covers is discarded, so the last piece is never written for a state that would not be restored unchanged (U4).
/// </summary>
internal sealed class JsonCapture(IEnumerable<DocumentWriter.Part> document, int pieceBytes, FeatureLevel level) : IStateCapture
{
    private readonly IEnumerator<DocumentWriter.Part> _parts = document.GetEnumerator();
    private readonly ArrayBufferWriter<byte> _piece = new();
    private ReadOnlyMemory<byte> _rest;
    private CaptureFailedException? _failure;

    public bool WriteNext(IBufferWriter<byte> output)
    {
        _piece.ResetWrittenCount();
        while (HasMore() && _piece.WrittenCount < pieceBytes)
        {
            int count = Math.Min(_rest.Length, pieceBytes - _piece.WrittenCount);
            _piece.Write(_rest.Span[..count]);
            _rest = _rest[count..];
        }

        if (_piece.WrittenCount == 0) return false;
        output.Write([_rest.IsEmpty ? (byte)1 : (byte)0]);
        output.Write(_piece.WrittenSpan);
        return true;
    }

    public void Dispose() => _parts.Dispose();

    private bool HasMore()
    {
        // An enumeration that has thrown looks as if it had ended.
        if (_failure is not null) throw _failure;
        try
        {
            while (_rest.IsEmpty && _parts.MoveNext())
            {
                if (_parts.Current.NeedsSecondLevel && !EntryRules.Of(level).HasExtendedJson) throw JsonFormat.RejectAtFirstLevel("state");
                _rest = _parts.Current.Bytes;
            }
        }
        catch (NotSupportedException unfit)
        {
            throw _failure = new CaptureFailedException(unfit.Message, unfit);
        }

        return !_rest.IsEmpty;
    }
}
