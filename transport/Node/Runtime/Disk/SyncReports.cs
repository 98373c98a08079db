using System.Collections.Concurrent;

namespace DEngine.Runtime.Disk;

/// <summary>
/// Reports sync durations away from the disk thread, because reporting runs the application's meter listeners, which may block. Durations are collected for a
/// short time, so that a sync does not wake another thread.
/// </summary>
/// <param name="report">Called on the thread pool, one call at a time.</param>
internal sealed class SyncReports(Action<TimeSpan> report)
{
    /// <summary>The maximum number of queued durations. Further durations are dropped.</summary>
    private const int WaitingMax = 16_384;

    private static readonly TimeSpan GatherTime = TimeSpan.FromMilliseconds(200);

    private readonly ConcurrentQueue<TimeSpan> _durations = new();
    private int _waiting;

    /// <summary>Queues a duration for reporting. Called on the disk thread.</summary>
    public void Add(TimeSpan duration)
    {
        if (Volatile.Read(ref _waiting) >= WaitingMax) return;
        _durations.Enqueue(duration);
        if (Interlocked.Increment(ref _waiting) == 1) _ = ReportAsync();
    }

    private async Task ReportAsync()
    {
        await Task.Delay(GatherTime).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        do
        {
            if (_durations.TryDequeue(out TimeSpan duration)) report(duration);
        }
        while (Interlocked.Decrement(ref _waiting) > 0);
    }
}
