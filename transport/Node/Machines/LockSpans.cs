using System.Diagnostics;
using DEngine.Core.StateMachine.Locks;
using DEngine.Tracing;

namespace DEngine.StateMachines;

/// <summary>Creates the spans of a wait for a database's write lock, and of a commit. See <see cref="EngineActivities"/> for their rules.</summary>
internal static class LockSpans
{
    private enum WaitOutcome
    {
        Granted,
        Canceled,
    }

    public static Activity? StartWait(IWriteLockSender via) => Start("dengine.lock", via);

    public static Activity? StartCommit(IWriteLockSender via) => Start("dengine.commit", via);

    /// <summary>Tags a wait with the lock as the caller has found it.</summary>
    public static void SetLock(this Activity span, LockStatus found)
    {
        span.SetTag("dengine.lock.waiters", (long)found.Waiters);
        if (found.Holder is { } holder) span.SetTag("dengine.lock.holder", (long)holder.Value).SetTag("dengine.lock.held_seconds", found.Age.TotalSeconds);
    }

    public static void EndWait(Activity? span, LockUser user)
    {
        if (span is null) return;
        if (user.Stage != LockStage.Ended) EngineActivities.End(span, WaitOutcome.Granted, WaitOutcome.Granted);
        else if (user.Outcome == LockOutcome.Left) EngineActivities.End(span, WaitOutcome.Canceled, WaitOutcome.Granted);
        else EngineActivities.End(span, user.Outcome, LockOutcome.Committed);
        EngineActivities.Stop(span);
    }

    /// <summary>Ends the span of a commit. If the caller has stopped waiting, the outcome is unknown.</summary>
    public static void EndCommit(Activity? span, LockUser transaction)
    {
        EngineActivities.End(span, transaction.Stage == LockStage.Ended ? transaction.Outcome : LockOutcome.Unknown, LockOutcome.Committed);
        EngineActivities.Stop(span);
    }

    private static Activity? Start(string name, IWriteLockSender via) => !EngineActivities.HasListeners ? null : EngineActivities.Start(name)
        ?.SetTag(EngineActivities.NodeTag, (long)via.LockSettings.Node.Value).SetTag(EngineActivities.MachineTag, via.LockSettings.Name);
}
