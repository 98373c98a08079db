using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Locks;
using DEngine.Core.StateMachine.Named;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// One replica's part in a <see cref="Cancellation"/> (U22). If it has not finished the command, it stops it, halts, and votes to skip it. Otherwise it votes
/// against that, and the other replicas run the command again. Use it only on the event loop.
/// </summary>
internal sealed class ReplicaCancellation(Replica replica, StateMachineSet set)
{
    /// <summary>The commit that the replica has stopped, or null if it has stopped none.</summary>
    private LockRequest? _stoppedCommit;

    /// <summary>Whether the replica has not been rebuilt since it stopped a command. Its fault stays until it has caught up.</summary>
    private bool _isHalted;

    /// <summary>The last cancellation for which the thread's progress has taken the replica out of service.</summary>
    private long _withheldId;

    /// <summary>The entry of the newest cancellation that this process has seen. A time limit requests only one for each entry.</summary>
    public long LastIndex { get; private set; }

    /// <summary>Whether the votes have taken so long that some will not come, and an operator has to decide.</summary>
    public bool IsStuck { get; set; }

    /// <summary>The entry whose step must not run, or 0 if there is none.</summary>
    public long IndexToStop => Pending is { Index: var index } && index > replica.Backlog?.CompletedIndex ? index : 0;

    /// <summary>Whether the replica has halted for the pending cancellation.</summary>
    public bool HasStopped => replica.Fault is { Kind: HaltKind.Canceled } fault && fault.Index == Pending?.Index && _isHalted;

    /// <summary>
    /// Whether the replica has finished a command that may still be skipped, because an earlier process on this node may have voted for that. Until the log has
    /// this replica's vote, nobody may see the command's effect.
    /// </summary>
    public bool IsUndecidedAfterFinishing => Pending is { Index: var index } && replica.Backlog is { } backlog
        && (backlog.CompletedIndex >= index || (replica.IsRunning && !backlog.Holds(index)));

    /// <summary>The state that the replica had published when it stopped, or null unless it <see cref="HasStopped"/>.</summary>
    public StoppedState? StoppedState { get => HasStopped ? field : null; private set; }

    /// <summary>Whether the replica is out of service only until the votes have arrived.</summary>
    public bool IsBeingDecided => IsUndecidedAfterFinishing || (HasStopped && !IsStuck);

    /// <summary>Whether the lock's user must not learn of the halt yet, because the decision will give its commit an exact outcome.</summary>
    public bool HidesHalt => HasStopped && !IsStuck && _stoppedCommit is not null;

    /// <summary>
    /// The vote that the log lacks, or null if there is none. Another process or a removed member may have finished the command and replied. So a process
    /// votes to skip it only if neither can have happened.
    /// </summary>
    public MachineControl.CancelVote? Vote => Pending is not { } pending ? null
        : IsUndecidedAfterFinishing ? new(replica.Name, set.Node, pending.Id, HasFinished: true)
        : HasStopped && pending.Awaited.Contains(set.Node) && set.IsUndisturbedSince(pending.Index)
            ? new(replica.Name, set.Node, pending.Id, HasFinished: false)
        : null;

    private Cancellation? Pending => replica.Record.Cancellation;

    /// <summary>Halts the replica at a step that it has interrupted, or must not start.</summary>
    public void Halt(in PendingStep pending, StoppedState state)
    {
        MachineStep step = pending.Step;
        (_isHalted, StoppedState) = (true, state);
        _stoppedCommit = pending.CatchUp is null && step.Kind == StepKind.Command ? CommitCommand.FindRequest(step.Bytes.Span) : null;
        replica.Halt(HaltKind.Canceled, step.Index, $"the command{replica.CommandNameOf(step)} at entry {step.Index} was canceled");
        ResumeIfDecided();
    }

    /// <summary>Called when a cancellation has begun or ended, before the replica takes the step that skips the command.</summary>
    public void OnChanged()
    {
        (LastIndex, IsStuck) = (Pending?.Index ?? LastIndex, false);
        ResumeIfDecided();
        replica.ReportOutage();
    }

    /// <summary>Called while a cancellation is pending, before readers learn that the thread has completed further steps.</summary>
    public void OnProgress()
    {
        if (!IsUndecidedAfterFinishing || _withheldId == Pending!.Id) return;
        (_withheldId, set.NeedsAttention) = (Pending.Id, true);
        replica.ReportOutage();
    }

    public void OnRestored() => (LastIndex, IsStuck, _stoppedCommit, _isHalted) = (Pending?.Index ?? LastIndex, false, null, false);

    private void ResumeIfDecided()
    {
        if (!_isHalted || HasStopped || replica.Fault is not { } fault) return;
        if (_stoppedCommit is { } commit && replica.Record.Skipped.Contains(fault.Index)) replica.Code?.LockObserver?.OnCommitSkipped(commit);
        (_stoppedCommit, _isHalted, StoppedState) = (null, false, null);
        replica.Rebuild();
    }
}
