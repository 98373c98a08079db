using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;

namespace DEngine.Core.Nodes.Machines;

/// <summary>
/// Watches the thread of one database. It reports a long command, asks the cluster to cancel one that exceeds the application's time limit, and asks it to
/// accept no further commands while the backlog is full (U21).
/// </summary>
internal sealed class BacklogWatch(Replica replica, StepBacklog backlog, StateMachineSet set, NodeOptions options)
{
    /// <summary>The votes of a cancellation get this many election timeouts, which is enough for an election and a rollback.</summary>
    private const int TimeoutsForVotes = 5;

    private static readonly TimeSpan LongCommand = TimeSpan.FromSeconds(10);

    private (long Index, TimeSpan Since, bool IsReported) _running;
    private (long Id, TimeSpan Since) _stopped;

    /// <summary>Returns whether a backlog has reached a part of its limit. Its steps are in memory, and in every snapshot.</summary>
    public static bool IsFull(StepBacklog backlog, NodeOptions options, int divisor = 1) =>
        backlog.Count >= Math.Max(1, options.OwnSession.OperationsMax / divisor) || backlog.Bytes > options.Snapshots.LogBytesMax / 4 / divisor;

    public void Tick(TimeSpan now)
    {
        MachineStep? step = backlog.Running;
        if ((step?.Index ?? 0) != _running.Index) _running = (step?.Index ?? 0, now, false);
        TimeSpan time = step is null ? TimeSpan.Zero : now - _running.Since;
        backlog.IsStalled = time >= options.Raft.ElectionTimeoutMin;
        if (backlog.IsStalled) replica.ResumeWithBacklog();
        replica.Code!.LockObserver?.OnStalled(backlog.IsStalled);
        replica.Code.PublishedBacklog = backlog.Count == 0 ? BacklogStatus.Empty : new BacklogStatus(backlog.Count, _running.Index, time);
        if (time >= LongCommand && !_running.IsReported)
        {
            _running.IsReported = true;
            set.QueueEvent(MachineWarning.OfLongCommand(replica.Name, _running.Index, LongCommand));
        }

        long stoppedFor = replica.Cancellation.HasStopped ? replica.Record.Cancellation!.Id : 0;
        if (stoppedFor != _stopped.Id) _stopped = (stoppedFor, now);
        replica.Cancellation.IsStuck = stoppedFor != 0 && now - _stopped.Since >= TimeoutsForVotes * options.Raft.ElectionTimeoutMax;
        if (replica.Cancellation.IsStuck) replica.ReportLock();
    }

    /// <summary>Returns the control command that the log lacks, or null if there is none. Call it after <see cref="Tick"/>.</summary>
    public MachineControl? NextCommand(TimeSpan now)
    {
        if (replica.Cancellation.Vote is { } vote) return vote;
        if (backlog.Running is { RunsCode: true } step && step.Index == _running.Index && step.Index != replica.Cancellation.LastIndex
            && step.Index > replica.Record.Comparison.AgreedIndex && replica.Record.Cancellation is null && IsLate(step, now - _running.Since))
            return new MachineControl.Cancel(replica.Name, step.Index);

        // The report is withdrawn at half the limit, so that a steady overload does not fill the log with reports.
        bool isReported = replica.Record.FullBacklogs.Contains(set.Node.Value), isFull = IsFull(backlog, options, isReported ? 2 : 1);

        // A catch-up keeps most of its steps in the journal.
        isFull |= backlog.IsStalled && replica.Steps is var (taken, count) && count - taken >= options.OwnSession.OperationsMax;
        return isFull == isReported ? null : new MachineControl.ReportBacklog(replica.Name, set.Node, isFull);
    }

    private bool IsLate(in MachineStep step, TimeSpan time) => time >= replica.Code!.Threaded!.TimeLimitOf(IsMigration(step));

    private static bool IsMigration(in MachineStep step) => step.Kind == StepKind.Version || DatabaseCommand.IsMigration(step.Bytes.Span);
}
