using DEngine.Engine;
using DEngine.Network.Requests;
using DEngine.Protocol.Messages;
using DEngine.Store;

namespace DEngine.Server.Page;

/// <summary>A node's counters at one moment. The page makes rates, means and marks of the differences between two.</summary>
internal readonly record struct ActivitySample(
    long AtMs, long Writes, long Reads, long Commits, double CommitSeconds, long Syncs, long TimedSyncs, double SyncSeconds, long Term, uint Leader, long SnapshotIndex,
    Dictionary<string, long>? Errors = null);

/// <summary>Keeps five minutes of counters, so that a page has its plots when it opens. It reads what the loop publishes anyway, and never wakes it. Any thread.</summary>
internal sealed class ActivityRing : IDisposable
{
    public const int SamplesMax = 301;

    private readonly Lock _lock = new();
    private readonly Queue<ActivitySample> _samples = new(SamplesMax);
    private readonly long _startedAt = Environment.TickCount64;
    private Timer? _timer;

    /// <summary>Differs after a restart, when time and counters begin anew.</summary>
    public string Run { get; } = Guid.NewGuid().ToString("N");

    public long NowMs => Environment.TickCount64 - _startedAt;

    public void Start(ClusterView view)
    {
        // The log that a start applies again is no new writes.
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

    public ActivitySample[] From(long atMs)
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
            NowMs, Math.Max(replayed, numbers.AppliedIndex), reads, commits, commitSeconds, numbers.DiskSyncs, timedSyncs, syncSeconds, leader?.Term ?? numbers.Term,
            leader?.NodeId ?? 0, numbers.SnapshotIndex, ErrorsOf(numbers.Requests));
    }

    /// <summary>By outcome; null: there has been none. A health check that fails is no request of a caller.</summary>
    private static Dictionary<string, long>? ErrorsOf(RequestMeter requests) => requests.Series
        .Where(static series => series.Outcome != RequestOutcome.Ok && series.Method.Kind != MethodKind.Probe)
        .AggregateBy(static series => RequestSummary.NameOf(series.Outcome), 0L, static (sum, series) => sum + series.Count)
        .ToDictionary() is { Count: > 0 } errors ? errors : null;
}
