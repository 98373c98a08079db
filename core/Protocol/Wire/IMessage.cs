using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Wire;

/// <summary>
/// A message that can serialize and deserialize itself. Fields are read in the order in which they are written, and the attachment comes last.
/// </summary>
/// <typeparam name="TSelf">The message.</typeparam>
internal interface IMessage<TSelf>
    where TSelf : struct, IMessage<TSelf>
{
    /// <summary>The kind that identifies the message's frames.</summary>
    static abstract MessageKind Kind { get; }

    /// <summary>The number of bytes that the message's fields may use in addition to the common limit, for addresses and lists.</summary>
    static virtual int ExtraBytesMax => 0;

    /// <summary>Reads and validates the message. The result is valid only if the reader has not failed.</summary>
    static abstract TSelf Read(ref BodyReader body);

    /// <summary>Writes the message's fields, without its attachment.</summary>
    void Write(ref BodyWriter body);
}

/// <summary>A message between nodes. Everything that is specific to a message is in its own file. To add one, see docs/internals/contributing.md.</summary>
/// <typeparam name="TSelf">The message.</typeparam>
internal interface IPeerMessage<TSelf> : IMessage<TSelf>
    where TSelf : struct, IPeerMessage<TSelf>
{
    /// <summary>The rule that says in which of the sender's terms the message may be sent.</summary>
    TermRule SentIn { get; }

    /// <summary>Returns a human-readable description, which is shown in addition to the message's kind and the size of its attachment.</summary>
    string Describe();

    /// <summary>
    /// Merges two messages for the same node that are both waiting for the disk. The result is the later message, unless it carries less information.
    /// </summary>
    static virtual TSelf Renew(in TSelf earlier, in TSelf later) => later;
}
