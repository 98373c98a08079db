using DEngine.Engine;
using DEngine.Network.Requests;
using DEngine.Protocol.Messages;
using DEngine.Store;

namespace DEngine.Server.Page;

/// <summary>A node's counters at one moment. The web UI derives rates, averages and markers from the differences between two samples.</summary>
internal readonly record struct ActivitySample(
    long AtMs, long Writes, long Reads, long Commits, double CommitSeconds, long Syncs,
    long TimedSyncs, double SyncSeconds, long Term, uint Leader, long SnapshotIndex,
    Dictionary<string, long>? Errors = null);

/// <summary>
/// Keeps five minutes of counters, so that the web UI can show its plots as soon as it opens. It reads values that the event loop publishes anyway, and never
/// wakes the loop. Thread-safe.
/// </summary>
internal sealed class ActivityRing : IDisposable
{
    public const int SamplesMax = 301;

    private readonly Lock _lock = new();
    private readonly Queue<ActivitySample> _samples = new(SamplesMax);
    private readonly long _startedAt = Environment.TickCount64;
    private Timer? _timer;

    /// <summary>An ID that changes at each restart, when the time and the counters start over.</summary>
    public string RunId { get; } = Guid.NewGuid().ToString("N");

    public long NowMs => Environment.TickCount64 - _startedAt;

    public void Start(ClusterView view)
    {
        // Entries that are replayed from the log at startup must not count as new writes.
        long replayed = view.Metrics.LastIndex;
        _timer = new Timer(_ => Add(SampleOf(view, replayed)), null, TimeSpan.Zero, TimeSpan.FromSeconds(1));
    }

    public void Add(ActivitySample sample)
    {
        lock (_lock)
        {
            if (_samples.Count == SamplesMax) _samples.Dequeue();
            _samples.Enqueue(sample);
        }
    }

    public ActivitySample[] SamplesSince(long atMs)
    {
        lock (_lock) return [.. _samples.Where(sample => sample.AtMs >= atMs)];
    }

    public void Dispose() => _timer?.Dispose();

    private ActivitySample SampleOf(ClusterView view, long replayed)
    {
        EngineMetrics numbers = view.Metrics;
        LeaderInfo? leader = view.Leader;
        (long commits, double commitSeconds) = numbers.TimedCommits;
        (long timedSyncs, double syncSeconds) = numbers.TimedSyncs;
        long reads = numbers.ReadsOf(ReadConsistency.Linearizable) + numbers.ReadsOf(ReadConsistency.Lease) + numbers.ReadsOf(ReadConsistency.Eventual);
        return new(
            NowMs, Math.Max(replayed, numbers.AppliedIndex), reads, commits, commitSeconds,
            numbers.DiskSyncs, timedSyncs, syncSeconds, leader?.Term ?? numbers.Term,
            leader?.NodeId ?? 0, numbers.SnapshotIndex, ErrorsOf(numbers.Requests));
    }

    /// <summary>
    /// Counts the failed requests by outcome, or returns null if there have been none. Failed health checks are not counted, because they are not client
    /// requests.
    /// </summary>
    private static Dictionary<string, long>? ErrorsOf(RequestMeter requests) => requests.Series
        .Where(static series => series.Outcome != RequestOutcome.Ok && series.Method.Kind != MethodKind.Probe)
        .AggregateBy(static series => RequestSummary.NameOf(series.Outcome), 0L, static (sum, series) => sum + series.Count)
        .ToDictionary() is { Count: > 0 } errors ? errors : null;
}
