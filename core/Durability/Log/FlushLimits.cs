namespace DEngine.Core.Persistence;

/// <summary>
/// The limits of memory-first persistence, in which entries are acknowledged once the operating system has them, and synced in the background. The term and
/// vote are still synced before they are acknowledged.
/// </summary>
/// <param name="Threshold">The number of unsynced entries that triggers a sync. The minimum is 1.</param>
/// <param name="Interval">The longest time that an entry waits for a sync. It must be positive.</param>
/// <param name="BufferedEntriesMax">
/// The number of unsynced entries at which acknowledgments wait for the sync. It must be at least <paramref name="Threshold"/>.
/// </param>
internal sealed record FlushLimits(int Threshold, TimeSpan Interval, int BufferedEntriesMax);
