using DEngine.Network.Requests;

namespace DEngine.Engine;

/// <summary>Tracks the condition of the alert DEngineRequestsFail: more than 5% of the last two minutes' requests have failed. Not thread-safe.</summary>
internal sealed class RequestFailureRate
{
    private const double ShareMax = 0.05;

    private static readonly TimeSpan Window = TimeSpan.FromMinutes(2);

    /// <summary>Longer than the window, so that one burst of errors during an election does not count, and shorter than the alert's five minutes.</summary>
    private static readonly TimeSpan Persistence = TimeSpan.FromMinutes(3);

    /// <summary>Limits the queue to one sample per second, however often the caller samples.</summary>
    private static readonly TimeSpan Spacing = TimeSpan.FromSeconds(1);

    private readonly Queue<(TimeSpan At, long Failed, long Total)> _samples = new();
    private TimeSpan _nextSampleAt;
    private TimeSpan? _highSince;

    public bool IsPersistentlyHigh { get; private set; }

    public void Sample(IEnumerable<RequestSeries> requests, TimeSpan now)
    {
        if (now < _nextSampleAt) return;
        _nextSampleAt = now + Spacing;
        long failed = 0, total = 0;
        foreach (RequestSeries series in requests)
        {
            if (series.Method.Kind == MethodKind.Probe || series.Outcome == RequestOutcome.Quota) continue;
            long count = series.Count;
            total += count;
            if (IsNodeFailure(series.Outcome)) failed += count;
        }

        _samples.Enqueue((now, failed, total));
        while (now - _samples.Peek().At > Window) _samples.Dequeue();
        (_, long failedBefore, long totalBefore) = _samples.Peek();
        _highSince = failed - failedBefore > (total - totalBefore) * ShareMax ? _highSince ?? now : null;
        IsPersistentlyHigh = now - _highSince >= Persistence;
    }

    private static bool IsNodeFailure(RequestOutcome outcome) => outcome is RequestOutcome.Overloaded or RequestOutcome.NoLeader or RequestOutcome.NotReady
        or RequestOutcome.UnknownOutcome or RequestOutcome.StorageFull or RequestOutcome.Halted or RequestOutcome.Internal;
}
