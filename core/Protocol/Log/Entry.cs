using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Log;

/// <summary>
/// One entry of the replicated log. The payload is never changed after the entry has been made: the log, the disk writer and
/// the applier share it without copying.
/// </summary>
/// <param name="Position">Term and index.</param>
/// <param name="Kind">What <paramref name="Payload"/> means.</param>
/// <param name="Payload">Immutable from here on; empty or a date for <see cref="EntryKind.Noop"/>.</param>
/// <param name="Stamp">The leader's time, and the feature level that a reader has to know.</param>
public readonly record struct Entry(LogPosition Position, EntryKind Kind, ReadOnlyMemory<byte> Payload, EntryStamp Stamp = default)
{
    public long Term => Position.Term;

    public long Index => Position.Index;

    /// <summary>What the entry counts for in byte limits: its payload and a fixed share for its header.</summary>
    public int Size => Payload.Length + HeaderSize;

    /// <summary>Bytes of header that an entry costs on the wire: term, index, length, kind, stamp.</summary>
    public const int HeaderSize = 32;

    public override string ToString() => $"{Position} {Kind} ({Payload.Length} bytes)";
}
