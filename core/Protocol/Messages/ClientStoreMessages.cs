using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>Native client to any node: execute the attached <see cref="StoreQuery"/>.</summary>
internal readonly record struct ClientQuery(ulong Id, ReadConsistency Consistency) : IMessage<ClientQuery>
{
    public static MessageKind Kind => MessageKind.ClientQuery;

    public static ClientQuery Read(ref BodyReader body)
    {
        var message = new ClientQuery(body.UInt64(), body.Enum<ReadConsistency>());
        body.Attachment();
        return message;
    }

    public void Write(ref BodyWriter body) => body.UInt64(Id).Byte((byte)Consistency);
}

/// <summary>
/// The response to a <see cref="ClientQuery"/>, or one page of the response to a <see cref="ClientScan"/>.
/// If the read was served, a <see cref="StoreResponse"/>
/// is attached. From wire version 5 on, it is also the response to any read that a quota rejected, with the <see cref="Rejection"/> attached.
/// </summary>
internal readonly record struct ClientAnswer(ulong Id, ReadStatus Status) : IMessage<ClientAnswer>
{
    public static MessageKind Kind => MessageKind.ClientAnswer;

    public static ClientAnswer Read(ref BodyReader body)
    {
        var message = new ClientAnswer(body.UInt64(), body.Enum<ReadStatus>());
        body.Attachment();
        return message;
    }

    public void Write(ref BodyWriter body) => body.UInt64(Id).Byte((byte)Status);
}

/// <summary>The response to a <see cref="ClientGet"/> that found its key, with all fields of <see cref="KeyValueEntry"/>. The value is attached.</summary>
internal readonly record struct ClientEntry(ulong Id, long Revision, long CreateRevision, long Version, long Lease) : IMessage<ClientEntry>
{
    public static MessageKind Kind => MessageKind.ClientEntry;

    public static ClientEntry Read(ref BodyReader body)
    {
        var message = new ClientEntry(body.UInt64(), body.Int64(min: 0), body.Int64(min: 0), body.Int64(min: 0), (long)body.UInt64());
        body.Attachment();
        return message;
    }

    public void Write(ref BodyWriter body) => body.UInt64(Id).Int64(Revision).Int64(CreateRevision).Int64(Version).Int64(Lease);
}

/// <summary>Native client to any node: begin the <see cref="WatchRequest"/> that is attached.</summary>
/// <param name="Id">Chosen by the client, and used once on a connection.</param>
internal readonly record struct ClientWatch(ulong Id) : IMessage<ClientWatch>
{
    public static MessageKind Kind => MessageKind.ClientWatch;

    public static ClientWatch Read(ref BodyReader body)
    {
        var message = new ClientWatch(body.UInt64());
        body.Attachment();
        return message;
    }

    public void Write(ref BodyWriter body) => body.UInt64(Id);
}

/// <summary>
/// Native client to node: grants flow control credit for the batches that the watch's reader has consumed, as measured by
/// <see cref="WatchWindow.WeightOf(WatchBatch)"/>.
/// </summary>
internal readonly record struct ClientWatchCredit(ulong Id, int Weight) : IMessage<ClientWatchCredit>
{
    public static MessageKind Kind => MessageKind.ClientWatchCredit;

    public static ClientWatchCredit Read(ref BodyReader body) => new(body.UInt64(), body.Int32(min: 1));

    public void Write(ref BodyWriter body) => body.UInt64(Id).Int32(Weight);
}

/// <summary>Native client to node: cancel the watch. This message has no response.</summary>
internal readonly record struct ClientWatchCancel(ulong Id) : IMessage<ClientWatchCancel>
{
    public static MessageKind Kind => MessageKind.ClientWatchCancel;

    public static ClientWatchCancel Read(ref BodyReader body) => new(body.UInt64());

    public void Write(ref BodyWriter body) => body.UInt64(Id);
}

/// <summary>
/// Node to native client: reports the lineage that the watch's revisions belong to. It is the first message of every watch, and is sent again whenever the
/// lineage changes.
/// </summary>
internal readonly record struct ClientWatchHistory(ulong Id, HistoryId History) : IMessage<ClientWatchHistory>
{
    public static MessageKind Kind => MessageKind.ClientWatchHistory;

    public static ClientWatchHistory Read(ref BodyReader body) => new(body.UInt64(), new HistoryId(body.UInt64(), body.UInt64(), body.UInt64()));

    public void Write(ref BodyWriter body) => body.UInt64(Id).UInt64(History.Backup).UInt64(History.Root).UInt64(History.Branch);
}

/// <summary>Node to native client: the watch's next <see cref="WatchBatch"/> is attached.</summary>
internal readonly record struct ClientWatchBatch(ulong Id) : IMessage<ClientWatchBatch>
{
    public static MessageKind Kind => MessageKind.ClientWatchBatch;

    public static ClientWatchBatch Read(ref BodyReader body)
    {
        var message = new ClientWatchBatch(body.UInt64());
        body.Attachment();
        return message;
    }

    public void Write(ref BodyWriter body) => body.UInt64(Id);
}

/// <summary>Node to native client: the node has ended the watch. A human-readable message is attached, in UTF-8.</summary>
/// <param name="Id">The ID of the watch.</param>
/// <param name="Reason">Why the watch ended, which determines what the client does next.</param>
/// <param name="CompactRevision">The compaction revision if the reason is <see cref="WatchEnd.Compacted"/>, and otherwise 0.</param>
internal readonly record struct ClientWatchEnd(ulong Id, WatchEnd Reason, long CompactRevision) : IMessage<ClientWatchEnd>
{
    public static MessageKind Kind => MessageKind.ClientWatchEnd;

    public static ClientWatchEnd Read(ref BodyReader body)
    {
        var message = new ClientWatchEnd(body.UInt64(), body.Enum<WatchEnd>(), body.Int64(min: 0));
        body.Attachment();
        return message;
    }

    public void Write(ref BodyWriter body) => body.UInt64(Id).Byte((byte)Reason).Int64(CompactRevision);
}

/// <summary>
/// The reason why a node ended a watch. The client resumes the watch after <see cref="Again"/> and <see cref="Elsewhere"/>. The values are sent on the wire,
/// and must never change.
/// </summary>
internal enum WatchEnd : byte
{
    /// <summary>The node is short of memory at the moment.</summary>
    Again = 0,

    /// <summary>The node is stopping, is partitioned from its cluster, or cannot read its disk.</summary>
    Elsewhere = 1,

    Compacted = 2,
    Overloaded = 3,
    UpgradeRequired = 4,
    TooLarge = 5,
    Invalid = 6,
    HistoryChanged = 7,
    Unauthenticated = 8,
    PermissionDenied = 9,
}
