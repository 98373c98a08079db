using System.Buffers;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// A running replica's part of a snapshot. Any exception from the application's code abandons the snapshot, and is recorded for the event loop.
/// </summary>
internal sealed class PartCapture(string name, byte[] prefix, ImageHeader header, IStateCapture state) : IStateCapture
{
    private readonly ArrayBufferWriter<byte> _piece = new();
    private bool _hasBegun;

    public ImageHeader Header => header;

    public long Index => header.Index;

    public Exception? Failure { get; private set; }

    /// <summary>The total size of the state's pieces so far.</summary>
    public long Bytes { get; private set; }

    public int LongestPieceBytes { get; private set; }

    public bool IsComplete { get; private set; }

    public bool WriteNext(IBufferWriter<byte> output)
    {
        if (!_hasBegun)
        {
            output.Write(SetPieces.WriteHeader(prefix, header, hasSteps: false));
            return _hasBegun = true;
        }

        try
        {
            _piece.ResetWrittenCount();
            IsComplete = !state.WriteNext(_piece);
            if (IsComplete) return false;
        }
        catch (Exception failure)
        {
            throw new CaptureFailedException($"The state machine \"{name}\" cannot save its state. {failure.Message}", Failure = failure);
        }

        Bytes += _piece.WrittenCount;
        LongestPieceBytes = Math.Max(LongestPieceBytes, _piece.WrittenCount);
        output.Write(prefix);
        output.Write(_piece.WrittenSpan);
        return true;
    }

    public void Dispose() => Quietly.Dispose(state);
}
