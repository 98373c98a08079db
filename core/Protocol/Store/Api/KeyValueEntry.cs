using System.Text;

namespace DEngine;

/// <summary>A key with its value.</summary>
/// <param name="Key">The key's bytes.</param>
/// <param name="Value">The value's bytes.</param>
/// <param name="Revision">Index of the write that set it.</param>
public readonly record struct KeyValueEntry(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value, long Revision)
{
    /// <summary>The revision that created the key; a key that is deleted and put again gets a new one.</summary>
    public long CreateRevision { get; init; }

    /// <summary>1 when the key is created, and one more with every put.</summary>
    public long Version { get; init; }

    /// <summary>The lease whose end deletes the key; 0: none.</summary>
    public long Lease { get; init; }

    /// <summary>The key as UTF-8; bytes that are none become U+FFFD.</summary>
    public string KeyText => Encoding.UTF8.GetString(Key.Span);

    /// <summary>The value as UTF-8; bytes that are none become U+FFFD.</summary>
    public string ValueText => Encoding.UTF8.GetString(Value.Span);
}
