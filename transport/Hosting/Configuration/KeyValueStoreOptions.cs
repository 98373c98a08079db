namespace DEngine.Configuration;

/// <summary>How much the key-value store keeps (<c>[store]</c>), from feature level 0.2 on. The leader's settings apply to all nodes. 0 is no bound.</summary>
public sealed class KeyValueStoreOptions
{
    /// <summary>History older than so many minutes is compacted. Default 60, range 0 to 5256000.</summary>
    public int KeepMinutes { get; set; } = 60;

    /// <summary>Bytes of history beyond which the oldest is compacted. Default 67108864, range 0 to 1099511627776.</summary>
    public long KeepBytes { get; set; } = 64L << 20;

    /// <summary>Revisions with a change beyond which the oldest are compacted. Default 0, range 0 to 1000000000.</summary>
    public long KeepRevisions { get; set; }

    /// <summary>The quota: a write that would leave more bytes of live keys and values is refused. Default 0, range 0 to 1125899906842624.</summary>
    public long MaxBytes { get; set; }
}
