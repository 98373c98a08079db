namespace DEngine.Configuration;

/// <summary>
/// Options for the history retention and storage quota of the key-value store (<c>[store]</c>). They require the cluster's feature level (its data format
/// version) to be 0.2 or later. The leader's values apply to all nodes.
/// </summary>
public sealed class KeyValueStoreOptions
{
    private long? _keepBytes;

    /// <summary>
    /// Gets or sets the age at which history (the older versions of keys) is compacted, in minutes. The default is 60, and the range is 0 to 5,256,000. 0 means
    /// no limit.
    /// </summary>
    public int KeepMinutes { get; set; } = 60;

    /// <summary>
    /// Gets or sets the size above which the oldest history (the older versions of keys) is compacted, in bytes. The range is 0 to 1 TiB, and 0 means no limit.
    /// By default, the node chooses the limit automatically, although the property then returns 67,108,864 (64 MiB).
    /// </summary>
    /// <remarks>
    /// The automatic limit is 2 GiB if all members that store data use page storage, and 64 MiB otherwise. It is lower if memory or disk space is short.
    /// </remarks>
    public long KeepBytes
    {
        get => _keepBytes ?? 64L << 20;
        set => _keepBytes = value;
    }

    internal bool HasKeepBytes => _keepBytes is not null;

    /// <summary>
    /// Gets or sets how many revisions the history keeps before the oldest are compacted. A revision is counted only if it changed a key. The default is 0,
    /// which means no limit, and the range is 0 to 1,000,000,000.
    /// </summary>
    public long KeepRevisions { get; set; }

    /// <inheritdoc cref="Core.Nodes.StoreBounds.HistoryRevisionsInterval"/>
    internal TimeSpan KeepRevisionsInterval { get; set; }

    /// <summary>
    /// Gets or sets the storage quota for current keys and values, in bytes. A write that would exceed the quota is rejected. The default is 0, which means no
    /// limit, and the range is 0 to 1 PiB.
    /// </summary>
    public long MaxBytes { get; set; }
}
