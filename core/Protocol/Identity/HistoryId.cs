using DEngine.Protocol.Log;

namespace DEngine.Protocol.Identity;

// Nodes of different histories never communicate (Z6).
/// <summary>
/// Identifies a log's lineage (the history of one cluster, from its creation, last restore or last accepted data loss). Nodes of clusters that were created or
/// restored separately do not communicate, even if their cluster name and node IDs match.
/// </summary>
/// <param name="Backup">Identifies the backup that the cluster was restored from, or 0 if the cluster started empty.</param>
/// <param name="Root">A random value that the cluster's first leader records in the log, or 0 if this node has not received it yet.</param>
/// <param name="Branch">
/// A random value that is chosen when the cluster is formed, and again whenever it continues without log entries that a majority of the voters lost. Entries
/// that were written under an earlier value may have been discarded. After a restore or such a loss, some of its bits hold the offset of the fencing tokens.
/// </param>
public readonly record struct HistoryId(ulong Backup, ulong Root, ulong Branch)
{
    /// <summary>Gets the value for a data directory that does not belong to any cluster yet.</summary>
    public static HistoryId None => default;

    /// <summary>Gets whether the data directory is empty, and can join any cluster.</summary>
    public bool IsNone => this == default;

    /// <summary>
    /// Returns the ID that a data directory has after it is restored from a backup, and until a cluster is formed from it. The value depends on the backup's
    /// position and contents, so it is the same for every directory that is restored from that backup.
    /// </summary>
    public static HistoryId OfBackup(SnapshotId backup)
    {
        ulong name = Mix(Mix(Mix((ulong)backup.Last.Index) ^ (ulong)backup.Last.Term) ^ ((ulong)backup.Bytes << 32 | backup.Checksum));
        return new HistoryId(System.Math.Max(name, 1), 0, 0);
    }

    /// <summary>Gets whether the cluster has been formed, which means that its first leader has recorded this ID in the log.</summary>
    public bool IsFormed => Root != 0;

    /// <summary>
    /// Returns whether nodes with these two IDs may communicate. If both nodes belong to a formed cluster (<see cref="IsFormed"/>), they need the same
    /// <see cref="Root"/>. Otherwise, one data directory must be empty, or both must have been restored from the same backup.
    /// </summary>
    public bool IsRelatedTo(HistoryId other) =>
        IsNone || other.IsNone || (IsFormed && other.IsFormed ? Root == other.Root : Backup != 0 && Backup == other.Backup);

    /// <inheritdoc/>
    public override string ToString() => IsNone
        ? "none"
        : IsFormed ? System.FormattableString.Invariant($"{Root:x16}.{Branch:x16}") : System.FormattableString.Invariant($"backup {Backup:x16}");

    /// <summary>The SplitMix64 finalizer, in which every bit of the input affects every bit of the result.</summary>
    private static ulong Mix(ulong value)
    {
        value += 0x9E37_79B9_7F4A_7C15;
        value = (value ^ (value >> 30)) * 0xBF58_476D_1CE4_E5B9;
        value = (value ^ (value >> 27)) * 0x94D0_49BB_1331_11EB;
        return value ^ (value >> 31);
    }
}
