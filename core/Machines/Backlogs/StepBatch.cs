using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// Consecutive steps that a state machine's thread executes and publishes. The batch owns the state machine until it is done, and touches nothing else. The
/// event loop then reads the results.
/// </summary>
/// <param name="code">The state machine, which has a directory and no unpublished changes.</param>
/// <param name="steps">Commands, which a check of the state may follow, or a single version upgrade.</param>
/// <param name="replyHash">The <see cref="Replica.ReplyHash"/> before the first step.</param>
/// <param name="polls">Whether to check the health of the files afterwards.</param>
internal sealed class StepBatch(NamedStateMachine code, PendingStep[] steps, ulong replyHash, bool polls)
{
    private const int None = -1;

    private readonly List<(byte[] Kept, ReadOnlyMemory<byte> Own)> _replies = new(steps.Length);
    private readonly ArrayBufferWriter<byte> _kept = new();
    private volatile int _position;
    private volatile int _canceledPosition = None;
    private volatile bool _isAborted;
    private volatile bool _isDone;

    public string Name => code.Name;

    public PendingStep[] Steps => steps;

    public bool IsDone => _isDone;

    public bool IsAborted => _isAborted;

    /// <summary>The number of steps that have succeeded, which is the position of the running or failed one. Thread-safe.</summary>
    public int Position => _position;

    /// <summary>The reply of each step that has succeeded, in the form in which a session keeps it and as the state machine has written it.</summary>
    public IReadOnlyList<(byte[] Kept, ReadOnlyMemory<byte> Own)> Replies => _replies;

    public ulong ReplyHash => replyHash;

    /// <summary>The size of the state, or null if it has not been polled.</summary>
    public long? Bytes { get; private set; }

    /// <summary>The exception that has ended the batch, or null if the steps before <see cref="Position"/> are published.</summary>
    public Exception? Failure { get; private set; }

    /// <summary>What the batch does next, or what has thrown the <see cref="Failure"/>.</summary>
    public BatchStage Stage { get; private set; }

    public bool HasEnded => Stage == BatchStage.Ended || Failure is not null;

    /// <summary>Whether the step at <see cref="Position"/> has been told to stop for a cancellation, which may have been withdrawn since.</summary>
    public bool WasCanceled { get; private set; }

    /// <summary>Interrupts the step of an entry, now or when it would start. Pass 0 to withdraw that.</summary>
    public void Cancel(long index) => _canceledPosition = index == 0 ? None : Array.FindIndex(steps, pending => pending.Step.Index == index);

    /// <summary>Ends the batch as soon as possible. Thread-safe.</summary>
    public void Abort() => _isAborted = true;

    /// <param name="isLate">Ends the batch between two steps, so that the earlier ones get their replies.</param>
    public void Run(Func<bool> isLate)
    {
        while (!HasEnded) Advance(isLate);
    }

    /// <summary>Does the work of one <see cref="Stage"/>. The simulator calls it in place of <see cref="Run"/>.</summary>
    [SuppressMessage("Design", "CA1031", Justification = "The event loop halts the replica.")]
    public void Advance(Func<bool> isLate)
    {
        try
        {
            Stage = RunStage(isLate);
        }
        catch (Exception failure)
        {
            Failure = failure;
        }

        if (HasEnded) code.Threaded!.IsInterrupted = null;
    }

    public void MarkDone() => _isDone = true;

    private bool IsInterrupted() => _isAborted || (WasCanceled |= _position == _canceledPosition);

    /// <returns>The next stage.</returns>
    private BatchStage RunStage(Func<bool> isLate)
    {
        switch (Stage)
        {
            case BatchStage.Choosing:
                code.Threaded!.IsInterrupted ??= IsInterrupted;
                return _position < steps.Length && !IsInterrupted() && (_position == 0 || !isLate()) ? BatchStage.Executing : BatchStage.Publishing;
            case BatchStage.Executing:
                Execute(steps[_position]);
                WasCanceled = false;
                _position++;
                return BatchStage.Choosing;
            case BatchStage.Publishing:
                if (_position > 0) code.Publish(steps[_position - 1].Step.Index);
                return polls && !_isAborted ? BatchStage.Polling : BatchStage.Ended;
            default:
                Bytes = code.Durable!.Poll();
                return BatchStage.Ended;
        }
    }

    private void Execute(in PendingStep pending)
    {
        _kept.ResetWrittenCount();
        (MachineStep step, bool isReplay) = (pending.Step, pending.CatchUp is not null);
        scoped ReadOnlySpan<byte> own = [];
        if (step.Kind == StepKind.Check) code.Durable!.Record(step, replyHash, reply: []);
        else if (step.Kind == StepKind.Version) StepEffects.RaiseVersion(code, step, isReplay, replyHash);
        else own = StepEffects.Apply(code, step, isReplay, ref replyHash);
        if (step.Kind is StepKind.Command or StepKind.Service) code.WriteReply(_kept, withFailure: true);

        // The kept form ends with the reply, unless that is too long to keep.
        byte[] bytes = _kept.WrittenSpan.ToArray();
        _replies.Add((bytes, bytes.Length > own.Length ? bytes.AsMemory(bytes.Length - own.Length) : own.ToArray()));
    }
}

internal enum BatchStage
{
    /// <summary>Deciding whether to take another step.</summary>
    Choosing,
    Executing,
    Publishing,
    Polling,
    Ended,
}
