using System.Buffers;
using DEngine.Core.StateMachine.Control;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// A running replica's part of a snapshot. Any exception from the application's code abandons the snapshot, and is recorded for the event loop.
/// </summary>
/// <param name="name">The name of the state machine.</param>
/// <param name="prefix">The prefix of its pieces.</param>
/// <param name="header">Describes the state.</param>
/// <param name="state">The state.</param>
/// <param name="steps">The steps that a database's thread has not published yet, which follow the state.</param>
internal sealed class PartCapture(string name, byte[] prefix, ImageHeader header, IStateCapture state, MachineStep[] steps) : IStateCapture
{
    private readonly ArrayBufferWriter<byte> _piece = new();
    private readonly IEnumerator<byte[]> _steps = SetPieces.WriteSteps(steps).GetEnumerator();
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
            output.Write(SetPieces.WriteHeader(prefix, header, hasSteps: steps.Length > 0));
            return _hasBegun = true;
        }

        try
        {
            _piece.ResetWrittenCount();
            IsComplete = IsComplete || !state.WriteNext(_piece);
        }
        catch (Exception failure)
        {
            throw new CaptureFailedException($"The state machine \"{name}\" cannot save its state. {failure.Message}", Failure = failure);
        }

        if (IsComplete)
        {
            if (!_steps.MoveNext()) return false;
            output.Write(_steps.Current);
            return true;
        }

        Bytes += _piece.WrittenCount;
        LongestPieceBytes = Math.Max(LongestPieceBytes, _piece.WrittenCount);
        output.Write(prefix);
        output.Write(_piece.WrittenSpan);
        return true;
    }

    public void Dispose()
    {
        _steps.Dispose();
        Quietly.Dispose(state);
    }
}
