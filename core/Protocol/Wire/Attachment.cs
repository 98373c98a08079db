using DEngine.Protocol.Log;

namespace DEngine.Protocol.Wire;

/// <summary>
/// The data that follows a message's fields: entries, bytes or nothing. It is valid only during the call, but copies of the entries may be kept.
/// </summary>
internal readonly ref struct Attachment
{
    /// <summary>Attaches bytes.</summary>
    public Attachment(ReadOnlySpan<byte> bytes) => Bytes = bytes;

    /// <summary>Attaches entries. They may be in two pieces, because a log that is stored in a ring buffer returns them that way.</summary>
    public Attachment(ReadOnlySpan<Entry> entries, ReadOnlySpan<Entry> moreEntries = default)
    {
        Entries = entries;
        MoreEntries = moreEntries;
    }

    /// <summary>The attached bytes, such as a part of a snapshot, a command or a reply. Copy them to keep them.</summary>
    public ReadOnlySpan<byte> Bytes { get; }

    /// <summary>
    /// The attached entries, as many as the message announces. Their indexes are contiguous, and their terms never decrease or exceed the message's term. The
    /// receiver owns their payloads.
    /// </summary>
    public ReadOnlySpan<Entry> Entries { get; }

    /// <summary>The entries that follow <see cref="Entries"/>. Always empty in a received message.</summary>
    public ReadOnlySpan<Entry> MoreEntries { get; }
}
