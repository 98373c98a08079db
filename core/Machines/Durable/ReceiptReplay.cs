using DEngine.Core.StateMachine.Control;

namespace DEngine.Core.StateMachine.Durable;

/// <summary>
/// Reads back the steps (the work for log entries) that a durable state machine had already applied to its files after its checkpoint. They come from
/// the receipts, which record those steps in the files. After a restart, the replica matches them with the log in order, instead of applying them
/// again (U15). Only one receipt is in memory at a time.
/// </summary>
internal sealed class ReceiptReplay
{
    private readonly Func<long, ParsedReceipt> _read;
    private readonly long _newest;
    private readonly Queue<RecordedStep> _steps = new();
    private long _number;

    /// <summary>The fingerprints of the steps that <see cref="Adopt"/> has accepted without matching them, or null outside an adoption.</summary>
    private HashSet<ulong>? _adopted;

    /// <param name="read">Reads a receipt, or throws.</param>
    /// <param name="checkpointed">The number of the checkpoint's receipt.</param>
    /// <param name="newest">The number of the newest receipt.</param>
    public ReceiptReplay(Func<long, ParsedReceipt> read, long checkpointed, long newest)
    {
        (_read, _number, _newest) = (read, checkpointed, newest);
        LoadNextSteps();
    }

    /// <summary>The entry of the newest step in the files, which is committed because it was applied. Null if it is not known.</summary>
    public AppliedEntry? Last { get; init; }

    /// <summary>The oldest step that has not been matched yet, or null if there is none.</summary>
    public RecordedStep? Next => _steps.Count > 0 ? _steps.Peek() : null;

    /// <summary>Whether the state in the files differs from the state at the replica's current step.</summary>
    public bool IsAhead => _steps.Count > 0 || _adopted is not null;

    /// <summary>Takes <see cref="Next"/> if it is the given step, and otherwise returns null.</summary>
    public RecordedStep? TryTake(in MachineStep step) => Next?.Fingerprint == RecordedStep.FingerprintOf(step) ? Take() : null;

    /// <summary>
    /// Accepts every step that the files contain before an adoption (an operator's choice of this node's state for all replicas), whether or not the
    /// log has it.
    /// </summary>
    /// <param name="adoption">The step at which an operator has adopted this node's state, or null to accept everything.</param>
    /// <returns>The hash chain over the replies after the accepted steps, or null if there were none.</returns>
    public ulong? Adopt(MachineStep? adoption)
    {
        ulong? end = adoption is { } step ? RecordedStep.FingerprintOf(step) : null, replies = null;
        _adopted = [];
        while (Next is { } next && next.Fingerprint != end)
        {
            _adopted.Add(next.Fingerprint);
            replies = Take().Replies;
        }

        return replies;
    }

    /// <summary>Whether a step before the adoption must be left out: the files contain it, or an earlier process has already completed the adoption.</summary>
    public bool IsAdopted(in MachineStep step) => _adopted is not null && (_steps.Count > 0 || _adopted.Contains(RecordedStep.FingerprintOf(step)));

    public void EndAdoption() => _adopted = null;

    private RecordedStep Take()
    {
        RecordedStep taken = _steps.Dequeue();
        LoadNextSteps();
        return taken;
    }

    private void LoadNextSteps()
    {
        while (_steps.Count == 0 && _number < _newest) _read(++_number).Steps.ForEach(_steps.Enqueue);
    }
}
