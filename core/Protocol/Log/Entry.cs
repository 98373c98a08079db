using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Log;

/// <summary>
/// An entry in the replicated log. Its payload must never be modified, because the log, the disk writer and the state machine share it without copying.
/// </summary>
/// <param name="Position">The entry's term and index.</param>
/// <param name="Kind">The kind of entry, which determines the meaning of <paramref name="Payload"/>.</param>
/// <param name="Payload">The entry's immutable data. For <see cref="EntryKind.Noop"/>, it is empty or contains a date.</param>
/// <param name="Stamp">
/// The cluster's elapsed time when the leader appended the entry, and the feature level (set of formats and commands) that is required to read it.
/// </param>
public readonly record struct Entry(LogPosition Position, EntryKind Kind, ReadOnlyMemory<byte> Payload, EntryStamp Stamp = default)
{
    /// <summary>Gets the term of the leader that appended the entry.</summary>
    public long Term => Position.Term;

    /// <summary>Gets the entry's index in the log.</summary>
    public long Index => Position.Index;

    /// <summary>Gets the number of bytes that the entry counts toward size limits: the length of its payload plus <see cref="HeaderSize"/>.</summary>
    public int Size => Payload.Length + HeaderSize;

    /// <summary>The size of an entry's header on the wire, in bytes. The header contains the term, index, length, kind and <see cref="Stamp"/>.</summary>
    public const int HeaderSize = 32;

    /// <inheritdoc/>
    public override string ToString() => $"{Position} {Kind} ({Payload.Length} bytes)";
}
