using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// Holds the steps that an <see cref="IThreadedStateMachine"/> has been given and has not published, and passes them to its thread in batches. Steps that run
/// none of its commands are executed on the event loop, in order, between batches. Use it only on the event loop.
/// </summary>
internal sealed class StepBacklog(Replica replica, NamedStateMachine code, StepExecutor executor, StateMachineSet set, IBatchPort port)
{
    public const int BatchStepsMax = 256;

    /// <summary>The steps in log order, starting with those of the running batch.</summary>
    private readonly Queue<PendingStep> _pending = new();
    private StepBatch? _batch;
    private long _acceptedIndex;
    private (long Accepted, long Finished) _reported;

    /// <summary>The action to run when the state is exactly that of an entry, or null if there is none.</summary>
    private (long Index, Action Action)? _barrier;

    public RecentReplies Replies { get; } = new();

    public int Count => _pending.Count;

    public long Bytes { get; private set; }

    /// <summary>Whether the thread owns the state machine.</summary>
    public bool IsBusy => _batch is not null;

    /// <summary>Whether the event loop owns the state machine, and its state contains every step.</summary>
    public bool IsEmpty => _batch is null && _pending.Count == 0;

    public PendingStep? Oldest => _pending.TryPeek(out PendingStep oldest) ? oldest : null;

    /// <summary>The step that the thread is executing or publishing, or null if there is none.</summary>
    public MachineStep? Running => _batch is { Steps: [_, ..] steps } batch ? steps[Math.Min(batch.Position, steps.Length - 1)].Step : null;

    /// <summary>The newest entry whose step the thread has completed. Callers may have seen its effect, even if the state has been replaced since.</summary>
    public long CompletedIndex { get; private set; }

    /// <summary>Whether one step has been running for longer than an election timeout.</summary>
    public bool IsStalled { get; set; }

    /// <summary>Whether the thread should check the health of the files.</summary>
    public bool WantsPoll { get; set; }

    /// <summary>The published state from which the running batch has started.</summary>
    public (StateReference? Files, ulong StateDigest) BatchStart { get; private set; }

    /// <summary>Returns whether a step at or before an entry is still pending.</summary>
    public bool Holds(long index) => _pending.TryPeek(out PendingStep oldest) && oldest.Step.Index <= index;

    public MachineStep[] StepsAfter(long index) => [.. _pending.Select(static pending => pending.Step).Where(step => step.Index > index)];

    public void Add(in PendingStep pending)
    {
        // The bytes are part of a frame of many entries, which a long wait must not keep alive.
        _pending.Enqueue(IsStalled ? pending with { Step = pending.Step with { Bytes = pending.Step.Bytes.ToArray() } } : pending);
        Bytes += pending.Step.Bytes.Length + MachineStep.OverheadBytes;
    }

    /// <summary>Records that reads must wait for the steps up to an entry, whether they are here, in the journal or in a snapshot.</summary>
    public void OnAccepted(long index) => _acceptedIndex = Math.Max(_acceptedIndex, index);

    /// <summary>Runs an action as soon as the state is that of the newest applied entry. It replaces an earlier one, and a halt drops it.</summary>
    public void WhenCurrent(long appliedIndex, Action action) => _barrier = (appliedIndex, action);

    /// <summary>Takes the results of a batch that is done, and starts the next one.</summary>
    public void Advance()
    {
        if (IsEmpty && !WantsPoll) return;
        if (_batch is { IsDone: true }) Complete();
        _batch?.Cancel(replica.Cancellation.IndexToStop);
        while (_batch is null && TakeNext())
        {
        }

        if (IsEmpty) replica.Publish(set.PublishedIndex);
        replica.ReportLock();
        if (replica.Record.Cancellation is not null) replica.Cancellation.OnProgress();
        ReportProgress();
    }

    /// <summary>
    /// Blocks the event loop until every step is published, because a state without pending steps is simpler to restore. It gives up at the first batch that
    /// takes longer than <paramref name="patience"/>, or after a number of batches.
    /// </summary>
    public void Drain(TimeSpan patience, int batchesMax)
    {
        WantsPoll = false;
        Advance();
        for (int left = batchesMax; left > 0 && _batch is { } batch && port.Wait(batch, patience); left--) Advance();
    }

    /// <summary>
    /// Aborts the running batch, and drops the pending steps, which are still in the journal. The state must be replaced or reopened once the backlog is no
    /// longer <see cref="IsBusy"/>. That can take forever, because the application's code may not return.
    /// </summary>
    /// <returns>Whether one of the steps was an operator's decision.</returns>
    public bool Clear()
    {
        _batch?.Abort();
        bool hadDecision = _pending.Any(static pending => pending.Step.IsOperatorDecision);
        _pending.Clear();
        (Bytes, _barrier, WantsPoll) = (0, null, false);
        return hadDecision;
    }

    /// <summary>Waits until the thread has released the state machine. Call it after the event loop has ended.</summary>
    public void Close()
    {
        _batch?.Abort();
        if (_batch is { } batch) _ = port.Wait(batch, timeout: null);
    }

    /// <summary>Tells the readers how far the replica has got. One that is not running makes no progress, because it may resume with a backlog.</summary>
    public void ReportProgress()
    {
        long finished = !replica.IsRunning ? _reported.Finished : _pending.TryPeek(out PendingStep oldest) ? oldest.Step.Index - 1 : _acceptedIndex;
        if ((_acceptedIndex, finished) == _reported) return;
        _reported = (_acceptedIndex, finished);
        code.OnProgress(_acceptedIndex, finished);
    }

    /// <returns>False if there is nothing to do.</returns>
    private bool TakeNext()
    {
        if (_barrier is var (index, action) && !Holds(index))
        {
            _barrier = null;
            action();
        }
        else if (!_pending.TryPeek(out PendingStep next))
        {
            if (!WantsPoll || !replica.IsRunning) return false;
            if (replica.TryPublish(set.PublishedIndex)) Submit([]);
        }
        else if (!executor.NeedsThread(next.Step, next.CatchUp))
        {
            Remove(1);
            replica.ExecutePending(next);
        }
        else if (executor.TryPrepareBatch(next.Step))
        {
            if (next.Step.Index == replica.Cancellation.IndexToStop) replica.Cancellation.Halt(next, StateBefore(next, code.StateDigest));
            else Submit(CollectBatch());
        }

        return true;
    }

    private StoppedState StateBefore(in PendingStep next, ulong digest) =>
        new(new ImageHeader(next.Step.Index - 1, replica.ReplyHash, digest), code.Durable!.DescribePublished(code.Bytes), next);

    /// <summary>Describes what a batch that has failed on a step has published. Call it before the replica has the batch's results.</summary>
    private StoppedState StateAfterFailure(StepBatch batch)
    {
        StoppedState start = StateBefore(batch.Steps[0], BatchStart.StateDigest);
        return code.Durable!.DescribeBatchReceipt(start.Files.Receipt) is { } later
            ? start with { Header = later, Next = batch.Steps.Skip(1).FirstOrDefault(pending => pending.Step.Index > later.Index, batch.Steps[batch.Position]) }
            : start;
    }

    private PendingStep[] CollectBatch()
    {
        List<PendingStep> steps = [];
        foreach (PendingStep pending in _pending)
        {
            MachineStep step = pending.Step;
            if (steps.Count > 0 && (step.Kind == StepKind.Version || step.Index > _barrier?.Index || !executor.NeedsThread(step, pending.CatchUp))) break;
            steps.Add(pending);
            if (steps.Count == BatchStepsMax || step.Kind is StepKind.Version or StepKind.Check) break;
        }

        return [.. steps];
    }

    private void Submit(PendingStep[] steps)
    {
        Invariant.Holds(_batch is null, "a state machine runs one batch at a time (U21)", replica.Name, steps.Length);
        replica.ReportLock();
        BatchStart = (code.Durable!.BeginBatch(code.Bytes), code.StateDigest);
        foreach (PendingStep pending in steps) executor.MarkIfProvisional(pending.Step);
        _batch = new StepBatch(code, steps, replica.ReplyHash, WantsPoll && replica.IsRunning);
        WantsPoll = false;
        _batch.Cancel(replica.Cancellation.IndexToStop);
        port.Submit(_batch);
    }

    private void Complete()
    {
        StepBatch batch = _batch!;
        (_batch, IsStalled) = (null, false);
        StoppedState? published = batch is { Failure: not null, Stage: BatchStage.Executing, WasCanceled: true } ? StateAfterFailure(batch) : null;
        code.Durable!.EndBatch(hasFailed: batch.Failure is not null);
        if (batch.Position > 0) CompletedIndex = Math.Max(CompletedIndex, batch.Steps[batch.Position - 1].Step.Index);
        set.NeedsAttention |= batch.IsAborted;
        if (batch.IsAborted) return;
        Replies.Trim();
        for (int i = 0; i < batch.Position && !replica.IsProvisional; i++) Replies.Add(batch.Steps[i].Step, batch.Replies[i].Kept);
        Remove(batch.Position);
        executor.OnBatchDone(batch, published);
    }

    private void Remove(int count)
    {
        for (int i = 0; i < count; i++) Bytes -= _pending.Dequeue().Step.Bytes.Length + MachineStep.OverheadBytes;
        Invariant.Holds(_pending.Count > 0 || Bytes == 0, "an empty backlog holds no bytes (U21)", replica.Name, Bytes);
    }
}
