using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>Native client to any node: execute a command. The payload is attached.</summary>
/// <param name="Id">Chosen by the client; echoed.</param>
/// <param name="Kind"><see cref="EntryKind.Command"/> or <see cref="EntryKind.RegisterSession"/>.</param>
internal readonly record struct ClientCommand(ulong Id, EntryKind Kind) : IMessage<ClientCommand>
{
    static MessageKind IMessage<ClientCommand>.Kind => MessageKind.ClientCommand;

    public static ClientCommand Read(ref BodyReader body)
    {
        var message = new ClientCommand(body.UInt64(), body.Enum<EntryKind>());
        body.Require(message.Kind is EntryKind.Command or EntryKind.RegisterSession);
        body.Attachment();
        return message;
    }

    public void Write(ref BodyWriter body) => body.UInt64(Id).Byte((byte)Kind);
}

/// <summary>The response to a <see cref="ClientCommand"/>. The state machine's reply is attached.</summary>
/// <param name="Id">Id of the request.</param>
/// <param name="Status">The outcome of this attempt.</param>
/// <param name="Leader">The leader as known to the responding node, or <see cref="NodeId.None"/>.</param>
internal readonly record struct ClientResult(ulong Id, CommandStatus Status, NodeId Leader) : IMessage<ClientResult>
{
    public static MessageKind Kind => MessageKind.ClientResult;

    public static ClientResult Read(ref BodyReader body)
    {
        var message = new ClientResult(body.UInt64(), body.Enum<CommandStatus>(), new NodeId(body.UInt32()));
        body.Attachment();
        return message;
    }

    public void Write(ref BodyWriter body) => body.UInt64(Id).Byte((byte)Status).UInt32(Leader.Value);
}

/// <summary>Native client to any node: read one key. The key is attached.</summary>
internal readonly record struct ClientGet(ulong Id, ReadConsistency Consistency) : IMessage<ClientGet>
{
    public static MessageKind Kind => MessageKind.ClientGet;

    public static ClientGet Read(ref BodyReader body)
    {
        var message = new ClientGet(body.UInt64(), body.Enum<ReadConsistency>());
        body.Attachment();
        return message;
    }

    public void Write(ref BodyWriter body) => body.UInt64(Id).Byte((byte)Consistency);
}

/// <summary>The response to a <see cref="ClientGet"/>. The value is attached.</summary>
/// <param name="Id">Id of the request.</param>
/// <param name="Status">Whether the read was served.</param>
/// <param name="Found">Whether the key exists.</param>
/// <param name="Revision">Modify revision of the key; 0 when not found.</param>
internal readonly record struct ClientGetResult(ulong Id, ReadStatus Status, bool Found, long Revision) : IMessage<ClientGetResult>
{
    public static MessageKind Kind => MessageKind.ClientGetResult;

    public static ClientGetResult Read(ref BodyReader body)
    {
        var message = new ClientGetResult(body.UInt64(), body.Enum<ReadStatus>(), body.Boolean(), body.Int64(min: 0));
        int valueBytes = body.Attachment();
        body.Require(message.Found || (valueBytes == 0 && message.Revision == 0));
        return message;
    }

    public void Write(ref BodyWriter body) => body.UInt64(Id).Byte((byte)Status).Boolean(Found).Int64(Revision);
}

/// <summary>Native client to any node: read keys in order. The prefix and the key to start after are sent together with this header.</summary>
/// <param name="Id">Chosen by the client; echoed.</param>
/// <param name="Consistency">The consistency of the read.</param>
/// <param name="Limit">The maximum number of entries to return, at least 1.</param>
internal readonly record struct ClientScan(ulong Id, ReadConsistency Consistency, int Limit);

/// <summary>The response to a <see cref="ClientScan"/>. The records are sent together with this header.</summary>
/// <param name="Id">Id of the request.</param>
/// <param name="Status">Whether the read was served.</param>
/// <param name="More">Whether there are more keys after the last one returned.</param>
/// <param name="Revision">Applied index of the view that was read.</param>
/// <param name="Count">How many records follow.</param>
internal readonly record struct ClientScanResult(ulong Id, ReadStatus Status, bool More, long Revision, int Count);

/// <summary>Specifies whether a read may be served. The values are sent on the wire, and must never change.</summary>
internal enum ReadStatus : byte
{
    /// <summary>The read may be served, because the node's state machine is recent enough.</summary>
    Ready = 0,

    /// <summary>No leader could confirm the read in time.</summary>
    NoLeader = 1,

    /// <summary>Too many reads are waiting already.</summary>
    Overloaded = 2,

    /// <summary>The node is stopping.</summary>
    Stopping = 3,

    /// <summary>The key is longer than the node accepts, or the response would not fit in a frame.</summary>
    TooLarge = 4,

    /// <summary>The node cannot read the value from its disk.</summary>
    Unreadable = 5,

    /// <summary>The node has no key-value store.</summary>
    NoStore = 6,

    /// <summary>The connection must be authenticated, and has no valid credentials. Used from wire version 3 on.</summary>
    Unauthenticated = 7,

    /// <summary>The user's roles do not allow the read. From wire version 3.</summary>
    PermissionDenied = 8,
}
