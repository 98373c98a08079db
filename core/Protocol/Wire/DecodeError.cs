namespace DEngine.Protocol.Wire;

/// <summary>
/// The reason why a frame with valid checksums is not a valid message. It is never a transmission error: the sender has a bug or uses a different version.
/// Close the connection and report the error.
/// </summary>
internal enum DecodeError : byte
{
    /// <summary>Decoded; the handler was called.</summary>
    None = 0,

    /// <summary>The body ends within its message, or announces more than it holds.</summary>
    Truncated = 1,

    /// <summary>The body is longer than its message.</summary>
    TrailingBytes = 2,

    /// <summary>The frame's length field does not match the length of the input.</summary>
    LengthMismatch = 3,

    /// <summary>A kind that this version does not know.</summary>
    UnknownKind = 4,

    /// <summary>A known kind that does not belong on this kind of connection, or in this direction.</summary>
    UnexpectedKind = 5,

    /// <summary>A field is out of its range.</summary>
    InvalidField = 6,

    /// <summary>The entries have a gap, a decreasing term or time, or a term above the message's term.</summary>
    EntriesOutOfOrder = 7,

    /// <summary>A frame or an entry of a feature level that this version does not know: the cluster has been raised to a newer one.</summary>
    NewerLevel = 8,

    /// <summary>The frame is for a group of nodes that this process does not belong to.</summary>
    OtherGroup = 9,
}
