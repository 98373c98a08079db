namespace DEngine.Protocol.KeyValue;

/// <summary>
/// Size limits of the key-value store. The node that takes a request from a client enforces them before it proposes the command. A committed command is not
/// measured again.
/// </summary>
internal static class KeyValueLimits
{
    /// <summary>The maximum size of a key, in bytes. A key has at least one byte.</summary>
    public const int MaxKeyBytes = 4096;

    /// <summary>The size of a value, in bytes, that every release accepts by default.</summary>
    public const int MaxValueBytes = 1024 * 1024;

    /// <summary>
    /// The default maximum size of a value, which equals etcd's request limit. Kubernetes relies on it, because it adds metadata to a megabyte of data.
    /// </summary>
    internal const int DefaultValueBytesMax = 1536 * 1024;
}
