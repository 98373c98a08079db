using System.Text;

namespace DEngine;

/// <summary>A key with its value and metadata.</summary>
/// <param name="Key">The key's bytes.</param>
/// <param name="Value">The value's bytes.</param>
/// <param name="Revision">The revision at which the key was last modified, which is the log index of that write.</param>
public readonly record struct KeyValueEntry(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value, long Revision)
{
    /// <summary>Gets the revision at which the key was created. A key that is deleted and put again gets a new create revision.</summary>
    public long CreateRevision { get; init; }

    /// <summary>Gets the key's version, which is 1 when the key is created and increases by one with every put.</summary>
    public long Version { get; init; }

    /// <summary>Gets the ID of the lease that the key is attached to, or 0 if there is none. The key is deleted when the lease ends.</summary>
    public long Lease { get; init; }

    /// <summary>Gets the key decoded as UTF-8. Invalid bytes are replaced with U+FFFD.</summary>
    public string KeyText => Encoding.UTF8.GetString(Key.Span);

    /// <summary>Gets the value decoded as UTF-8. Invalid bytes are replaced with U+FFFD.</summary>
    public string ValueText => Encoding.UTF8.GetString(Value.Span);
}
