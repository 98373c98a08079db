using DEngine.Archive;
using DEngine.Core.StateMachine.Services;
using DEngine.Events;
using DEngine.Runtime.EventLoop;
using DEngine.Threads;

namespace DEngine.Engine;

/// <summary>
/// Evaluates the critical rules of examples/monitoring/alerts.yml for this node. The web UI, <c>dengine cluster</c> and the health check all show this list,
/// and none of them reports a healthy node unless it is empty. No condition waits as long as its rule's <c>for</c> delay, so it appears before the alert
/// fires. Thread-safe.
/// </summary>
internal sealed class CriticalAlerts(NodeContext context, ClusterView view, LoopCounters counters, NodeHandlers handlers, NodeTls? tls, NodeArchive? archive)
{
    private static readonly TimeSpan SampleInterval = TimeSpan.FromSeconds(5);

    /// <summary>How long the rules keep reporting a one-time event, such as an accepted data loss.</summary>
    private static readonly TimeSpan EventWindow = TimeSpan.FromHours(1);

    private readonly Lock _lock = new();
    private readonly RequestFailureRate _requests = new();
    private readonly Dictionary<string, long> _droppedTimers = new(StringComparer.Ordinal);
    private long _lossesAccepted;
    private TimeSpan _now;
    private TimeSpan? _lossAcceptedAt;
    private TimeSpan? _timersDroppedAt;

    /// <summary>Samples the counters until the node stops, because some conditions depend on when a counter increased.</summary>
    public void Start(Task stopped, Action<Exception> onFatal) => _ = VitalTask.RunAsync(
        async () =>
        {
            while (!await stopped.EndsWithinAsync(SampleInterval).ConfigureAwait(false)) Sample(context.Clock.Now);
        },
        onFatal);

    /// <summary>Returns the alerts whose conditions hold now.</summary>
    public IReadOnlyList<CriticalAlert> Evaluate()
    {
        lock (_lock)
        {
            Sample(context.Clock.Now);
            return [.. Find()];
        }
    }

    /// <param name="now">The time on the node's monotonic clock. A time before the previous sample counts as the time of that sample.</param>
    public void Sample(TimeSpan now)
    {
        lock (_lock)
        {
            if (now > _now) _now = now;
            _requests.Sample(context.Metrics.Requests.Series, _now);
            long losses = context.Metrics.LossesAccepted;
            if (losses > _lossesAccepted) (_lossesAccepted, _lossAcceptedAt) = (losses, _now);
            foreach (MachineHandlers machine in handlers.Machines)
            {
                ServiceData data = machine.Service.Published;
                if (data.DroppedTimers > _droppedTimers.GetValueOrDefault(machine.Name) && HasRecentlyFailedTimer(data)) _timersDroppedAt = _now;
                _droppedTimers[machine.Name] = data.DroppedTimers;
            }
        }
    }

    /// <summary>The count of dropped timers also rises when the node replays its log. A new drop always comes with a newly failed timer.</summary>
    private static bool HasRecentlyFailedTimer(ServiceData data)
    {
        long sinceMs = (TimeProvider.System.GetUtcNow() - EventWindow).ToUnixTimeMilliseconds();
        return data.FailedTimers.All.Any(failed => failed.DateMs >= sinceMs);
    }

    /// <summary>Lists causes before their symptoms, because the web UI uses the first alert as its headline.</summary>
    private IEnumerable<CriticalAlert> Find()
    {
        EngineMetrics metrics = context.Metrics;
        if (tls?.ImminentExpiry is { } expiry) yield return new("DEngineCertificateExpiryImminent", expiry);
        if (metrics.DoubtIndex > 0) yield return new("DEngineStatesDiffer", "This node's state has diverged from another node's.");
        if (metrics.IsRecovering) yield return new("DEngineRecovering", "This node is missing data that it had acknowledged.");
        if (metrics.IsStorageFull) yield return new("DEngineDiskFull", "This node's disk has no space for new data.");
        if (counters[NodeNumber.PagesCorrupted] != 0) yield return new("DEnginePagesDamaged", "This node cannot read a stored value.");
        if (metrics.HaltedStateMachines > 0) yield return new("DEngineStateMachineHalted", "A state machine has halted on this node.");
        if (view.Leader is null) yield return new("DEngineNoLeader", "This node has no leader.");
        if (archive?.LeftBehind is not null)
            yield return new("DEngineArchiveLeftBehind", "This node is empty, and forms no new cluster, because its backup archive contains data.");
        if (_now - _lossAcceptedAt < EventWindow)
            yield return new("DEngineLossAccepted", "In the last hour, this node resumed although acknowledged writes may be lost.");
        if (_now - _timersDroppedAt < EventWindow)
            yield return new("DEngineTimersDropped", "In the last hour, a service dropped failed timers, which will never run.");
        if (handlers.Machines.Any(static machine => machine.Service.Published.FailedResults.Count > 0))
            yield return new("DEngineCallResultFailed", "A service threw an exception on the result of an external call.");
        if (_requests.IsPersistentlyHigh)
            yield return new("DEngineRequestsFail", "This node has been failing more than 5% of its requests for several minutes.");
    }
}
