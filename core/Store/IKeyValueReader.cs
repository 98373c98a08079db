using System.Diagnostics.CodeAnalysis;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Reads the newest published state of a key-value state machine. Thread-safe. Each call sees one state, as of one applied index, and a thread never sees an
/// older state than it has seen before.
/// </summary>
internal interface IKeyValueReader
{
    /// <summary>Looks up one key.</summary>
    /// <exception cref="ObjectDisposedException">The store has been closed. An in-memory store is never closed.</exception>
    /// <exception cref="IOException">The value is on disk and cannot be read. This never happens with an in-memory store.</exception>
    bool TryGet(ReadOnlySpan<byte> key, [NotNullWhen(true)] out KeyValueRecord? record);

    /// <summary>Adds to <paramref name="output"/>, in ascending order of key (unsigned bytes), the records whose key begins with a prefix.</summary>
    /// <param name="prefix">The key prefix, or empty for all keys.</param>
    /// <param name="after">
    /// Only keys greater than this one are returned. Pass an empty span to start at the beginning, or the last key of the previous page to continue a scan.
    /// </param>
    /// <param name="limit">The maximum number of records to add, which must not be negative.</param>
    /// <param name="bytesMax">The maximum total size of the keys and values, in bytes. The first record is added regardless of its size.</param>
    /// <param name="output">The list that receives the records. It is not cleared first.</param>
    /// <exception cref="ArgumentOutOfRangeException">The limit is negative.</exception>
    /// <exception cref="ObjectDisposedException">The store has been closed. An in-memory store is never closed.</exception>
    /// <exception cref="IOException">A value is on disk and cannot be read.</exception>
    KeyValueScan Scan(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> after, int limit, long bytesMax, IList<KeyValueRecord> output);
}

/// <summary>Describes the result of a scan, apart from its records.</summary>
/// <param name="AppliedIndex">The index of the last entry that was applied to the state that was read.</param>
/// <param name="HasMore">True if the limits excluded at least one more record.</param>
internal readonly record struct KeyValueScan(long AppliedIndex, bool HasMore);
