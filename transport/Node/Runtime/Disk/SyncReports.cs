using System.Collections.Concurrent;

namespace DEngine.Runtime.Disk;

/// <summary>
/// Takes the durations of syncs off the disk's thread: reporting them runs the application's meter listeners, which may block. They gather for a moment, so
/// that a sync wakes no other thread.
/// </summary>
/// <param name="report">Called on the pool, one call at a time.</param>
internal sealed class SyncReports(Action<TimeSpan> report)
{
    /// <summary>More are dropped.</summary>
    private const int WaitingMax = 16_384;

    private static readonly TimeSpan GatherTime = TimeSpan.FromMilliseconds(200);

    private readonly ConcurrentQueue<TimeSpan> _durations = new();
    private int _waiting;

    /// <summary>Disk thread.</summary>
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
