namespace DEngine.Testing.Disk;

/// <summary>Specifies how much unsynced data survives a simulated power loss. Each value is a probability from 0 to 1.</summary>
/// <param name="KeepWrite">The probability that a write survives intact, regardless of whether earlier writes do.</param>
/// <param name="TearWrite">The probability that a write is torn, in which case each of its 512-byte sectors has a 50% chance of surviving.</param>
/// <param name="KeepDirectoryOperation">
/// The probability that a file creation, rename or deletion survives. It never survives if an earlier operation on the same name was lost.
/// </param>
public readonly record struct PowerLossPolicy(double KeepWrite, double TearWrite, double KeepDirectoryOperation)
{
    /// <summary>Gets a policy in which only synced data survives.</summary>
    public static PowerLossPolicy LoseEverything => new(0, 0, 0);

    /// <summary>Gets a policy in which all data survives, as if the cache had just been flushed.</summary>
    public static PowerLossPolicy KeepEverything => new(1, 0, 1);

    /// <summary>Gets a policy in which a random subset of the unsynced changes survives, and some writes are torn.</summary>
    public static PowerLossPolicy Shuffle => new(0.4, 0.35, 0.5);
}
