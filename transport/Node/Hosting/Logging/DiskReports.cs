using DEngine.Core.Scrub;

namespace DEngine.Engine;

/// <summary>Logs and counts what the threads of the log and of the snapshots report.</summary>
internal sealed class DiskReports(NodeContext context, SlowDiskLog slowDisk)
{
    public void OnSyncTimed(TimeSpan duration)
    {
        slowDisk.OnSync(duration, context.Clock.Now);
        context.Metrics.RecordSync(duration);
    }

    /// <summary>On the log's or the snapshots' thread.</summary>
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
