using System.ComponentModel;

namespace DEngine.Protocol.KeyValue;

/// <summary>
/// Size limits of the key-value store. The node that takes a request from a client enforces them before it proposes the command. A committed command is not
/// measured again.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class KeyValueLimits
{
    /// <summary>Bytes of a key; it has at least one.</summary>
    public const int MaxKeyBytes = 4096;

    /// <summary>Bytes of a value that every release takes by default.</summary>
    public const int MaxValueBytes = 1024 * 1024;

    /// <summary>The default limit of a value: etcd's limit of a request. Kubernetes counts on it, for it adds metadata to a megabyte of data.</summary>
    internal const int DefaultValueBytesMax = 1536 * 1024;
}
