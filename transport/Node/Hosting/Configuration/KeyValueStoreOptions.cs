namespace DEngine.Configuration;

/// <summary>How much the key-value store keeps (<c>[store]</c>), from feature level 0.2 on. The leader's settings apply to all nodes. 0 is no bound.</summary>
public sealed class KeyValueStoreOptions
{
    private long? _keepBytes;

    /// <summary>History older than so many minutes is compacted. Default 60, range 0 to 5256000.</summary>
    public int KeepMinutes { get; set; } = 60;

    /// <summary>Bytes of history beyond which the oldest is compacted. Default 67108864, range 0 to 1099511627776.</summary>
    /// <remarks>Unless it is set, the bound is 2 GiB where all members with data have pages, and lower where memory or disk is short.</remarks>
    public long KeepBytes
    {
        get => _keepBytes ?? 64L << 20;
        set => _keepBytes = value;
    }

    internal bool HasKeepBytes => _keepBytes is not null;

    /// <summary>Revisions with a change beyond which the oldest are compacted. Default 0, range 0 to 1000000000.</summary>
    public long KeepRevisions { get; set; }

    /// <inheritdoc cref="Core.Nodes.StoreBounds.HistoryRevisionsInterval"/>
    internal TimeSpan KeepRevisionsInterval { get; set; }

    /// <summary>The quota: a write that would leave more bytes of live keys and values is refused. Default 0, range 0 to 1125899906842624.</summary>
    public long MaxBytes { get; set; }
}
