using DEngine.Core.Nodes;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.EventLoop;

/// <summary>The kind of an item that has arrived for the event loop.</summary>
internal enum InboxKind : byte
{
    /// <summary>Complete, verified frames from a peer's connection, in a pooled array. When the inbox is full, peers are slowed down.</summary>
    PeerFrames = 0,

    /// <summary>A command from a native client's connection. When the inbox is full, it is rejected as Overloaded.</summary>
    Command = 1,

    /// <summary>An operation from the embedding application. When the inbox is full, it is rejected as Overloaded.</summary>
    Operation = 2,

    /// <summary>A read from a native client or the embedding application. When the inbox is full, it is rejected as Overloaded.</summary>
    Read = 3,

    /// <summary>A ticket from the disk thread. It is always accepted, because at most one is waiting for each of the loop's own writes.</summary>
    Persisted = 4,

    /// <summary>A call from the host, or a report from the disk thread. These are rare, and are always accepted.</summary>
    Action = 5,

    /// <summary>A result from the snapshot thread. It is always accepted, because the node has only a few requests outstanding at a time.</summary>
    Snapshot = 6,
}

/// <summary>One arrival. Which fields are set depends on the kind.</summary>
internal readonly struct InboxItem
{
    private InboxItem(InboxKind kind, object? reference)
    {
        Kind = kind;
        Reference = reference;
    }

    public InboxKind Kind { get; }

    /// <summary>The array of frames, the receiver of the response, the action, or the result.</summary>
    public object? Reference { get; }

    /// <summary>The id that a client gave its command, the fence of an operation, or the ticket.</summary>
    public ulong Id { get; private init; }

    public ReadOnlyMemory<byte> Payload { get; private init; }

    public TimeSpan Deadline { get; private init; }

    public NodeId From { get; private init; }

    /// <summary>What the peer reported about its data directory when it connected.</summary>
    public DirectoryStamp Sender { get; private init; }

    /// <summary>The number of bytes of frames in the array.</summary>
    public int Length { get; private init; }

    /// <summary>The memory that the item holds. For a peer's frames, that is the whole array, however few frames it contains.</summary>
    public int BytesHeld => Kind == InboxKind.PeerFrames ? ((byte[])Reference!).Length : Payload.Length;

    public EntryKind EntryKind { get; private init; }

    public ReadConsistency Consistency { get; private init; }

    public static InboxItem PeerFrames(NodeId from, in DirectoryStamp sender, byte[] frames, int length) =>
        new(InboxKind.PeerFrames, frames) { From = from, Sender = sender, Length = length };

    public static InboxItem Command(ICommandReceiver receiver, ulong id, EntryKind kind, ReadOnlyMemory<byte> payload) =>
        new(InboxKind.Command, receiver) { Id = id, EntryKind = kind, Payload = payload };

    public static InboxItem Operation(IOperationReceiver receiver, CommandBuffer command, TimeSpan deadline, long fence = 0) =>
        new(InboxKind.Operation, receiver) { Payload = command.Payload, Deadline = deadline, Id = (ulong)fence };

    public static InboxItem Read(IReadReceiver receiver, ReadConsistency consistency) =>
        new(InboxKind.Read, receiver) { Consistency = consistency };

    public static InboxItem Persisted(long ticket) => new(InboxKind.Persisted, null) { Id = (ulong)ticket };

    public static InboxItem Snapshot(SnapshotResult result) => new(InboxKind.Snapshot, result);

    public static InboxItem Action(Action<Node?, TimeSpan> action) => new(InboxKind.Action, action);
}
