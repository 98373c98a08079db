using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>Part of a snapshot, from the leader (InstallSnapshot, paper §7). The bytes are attached.</summary>
/// <param name="Term">The leader's term.</param>
/// <param name="Snapshot">Identifies the snapshot.</param>
/// <param name="Offset">The offset of the attached bytes in the snapshot. A chunk without bytes only asks how much the follower has received.</param>
internal readonly record struct SnapshotChunk(long Term, SnapshotId Snapshot, long Offset) : IPeerMessage<SnapshotChunk>
{
    public static MessageKind Kind => MessageKind.SnapshotChunk;

    public TermRule SentIn => TermRule.From(Term);

    public static SnapshotChunk Read(ref BodyReader body)
    {
        var message = new SnapshotChunk(body.Term(), body.Snapshot(), body.Int64(min: 0));
        int bytes = body.Attachment();
        body.Require(message.Snapshot.Last.Term <= message.Term && message.Offset <= message.Snapshot.Bytes - bytes);
        return message;
    }

    public void Write(ref BodyWriter body) => body.Int64(Term).Snapshot(Snapshot).Int64(Offset);

    public string Describe() => $"term {Term}, snapshot {Snapshot.Last} at {Offset} of {Snapshot.Bytes}";
}

/// <summary>
/// Reports how much of a snapshot the follower has received. Once the snapshot is complete and installed, the follower reports that with an
/// <see cref="AppendAccepted"/>.
/// </summary>
/// <param name="Term">The follower's term.</param>
/// <param name="Snapshot">Identifies the snapshot.</param>
/// <param name="NextOffset">The offset of the bytes that the follower needs next.</param>
/// <param name="Follower">The identity of the follower's data directory.</param>
internal readonly record struct SnapshotProgress(long Term, SnapshotId Snapshot, long NextOffset, NodeIdentity Follower = default)
    : IPeerMessage<SnapshotProgress>
{
    public static MessageKind Kind => MessageKind.SnapshotProgress;

    public TermRule SentIn => TermRule.From(Term);

    public static SnapshotProgress Read(ref BodyReader body)
    {
        var message = new SnapshotProgress(body.Term(), body.Snapshot(), body.Int64(min: 0), body.Identity());
        body.Require(message.NextOffset <= message.Snapshot.Bytes);
        return message;
    }

    public void Write(ref BodyWriter body) => body.Int64(Term).Snapshot(Snapshot).Int64(NextOffset).Identity(Follower);

    public string Describe() => $"term {Term}, snapshot {Snapshot.Last}, has {NextOffset} of {Snapshot.Bytes}";
}
