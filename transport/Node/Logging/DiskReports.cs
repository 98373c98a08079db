using DEngine.Core.Scrub;

namespace DEngine.Engine;

/// <summary>Logs and counts the events that the log thread and the snapshot thread report.</summary>
internal sealed class DiskReports(NodeContext context, SlowDiskLog slowDisk)
{
    public void OnSyncTimed(TimeSpan duration)
    {
        slowDisk.OnSync(duration, context.Clock.Now);
        context.Metrics.RecordSync(duration);
    }

    /// <summary>Handles a step of the scrub. Called on the log thread or the snapshot thread.</summary>
    public void OnScrubbed(ScrubStep step)
    {
        context.Metrics.OnScrubbed(step);
        if (step.Repaired.Length > 0) EngineLog.ScrubRepaired(context.Log, context.NodeId, step.Repaired);
        if (step.ReadFailure is { } failure) ReadFailureLog.InScrub(context.Log, context.NodeId, failure);
        if (step.Damage.Length == 0) return;
        if (step.DropThrough > 0) EngineLog.ScrubFoundLog(context.Log, context.NodeId, step.Damage, step.DropThrough);
        else EngineLog.ScrubFound(context.Log, context.NodeId, step.Damage);
    }
}
