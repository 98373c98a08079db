using System.ComponentModel;
using DEngine.Protocol.Log;

namespace DEngine.Protocol.Wire;

/// <summary>What travels behind the fields of a message: entries, or bytes, or nothing. Valid during the call only; copies of entries may be kept.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly ref struct Attachment
{
    /// <summary>Attaches bytes.</summary>
    public Attachment(ReadOnlySpan<byte> bytes) => Bytes = bytes;

    /// <summary>Attaches entries, in up to two pieces, as a log that is kept in a ring hands them out.</summary>
    public Attachment(ReadOnlySpan<Entry> entries, ReadOnlySpan<Entry> moreEntries = default)
    {
        Entries = entries;
        MoreEntries = moreEntries;
    }

    /// <summary>A part of a snapshot, a command, a reply; to be copied if kept.</summary>
    public ReadOnlySpan<byte> Bytes { get; }

    /// <summary>As many as the message says, contiguous, their terms neither sinking nor above the message's. Their payloads belong to the receiver.</summary>
    public ReadOnlySpan<Entry> Entries { get; }

    /// <summary>The entries behind those; none in what was received.</summary>
    public ReadOnlySpan<Entry> MoreEntries { get; }
}
