using System.ComponentModel;

namespace DEngine;

// Members of 0.1.0-preview.
public sealed partial class EngineMetrics
{
    private const string UseTheMeter = "Use the dengine_disk_sync_seconds histogram of the DEngine meter instead.";

    private static readonly double[] SyncBounds = [0.000_05, 0.000_1, 0.000_25, 0.000_5, 0.001, 0.002_5, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5];

    private readonly long[] _syncCounts = new long[SyncBounds.Length + 1];
    private long _syncTicks;

    /// <summary>
    /// Gets the upper bounds of the buckets of <see cref="DiskSyncCountOf"/>, in seconds and in ascending order. One additional bucket has no upper bound.
    /// </summary>
    [Obsolete(UseTheMeter), EditorBrowsable(EditorBrowsableState.Never)]
    public static ReadOnlySpan<double> DiskSyncBoundsSeconds => SyncBounds;

    /// <summary>Sum of the durations of all group commits, in seconds.</summary>
    [Obsolete(UseTheMeter), EditorBrowsable(EditorBrowsableState.Never)]
    public double DiskSyncSumSeconds => TimeSpan.FromTicks(Interlocked.Read(ref _syncTicks)).TotalSeconds;

    /// <summary>Returns the number of group commits whose duration fell into a bucket. The counts are not cumulative.</summary>
    [Obsolete(UseTheMeter), EditorBrowsable(EditorBrowsableState.Never)]
    public long DiskSyncCountOf(int bucket) => Interlocked.Read(ref _syncCounts[bucket]);

    internal void CountSync(TimeSpan duration)
    {
        int found = Array.BinarySearch(SyncBounds, duration.TotalSeconds);
        Interlocked.Increment(ref _syncCounts[found < 0 ? ~found : found]);
        Interlocked.Add(ref _syncTicks, duration.Ticks);
    }
}
