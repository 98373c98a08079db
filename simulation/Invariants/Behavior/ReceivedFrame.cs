using System.Buffers.Binary;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>A frame that has reached a node.</summary>
/// <param name="From">The sender.</param>
/// <param name="Frame">The encoded frame.</param>
/// <param name="Sender">What the sender claimed about its directory.</param>
/// <param name="IsValid">
/// Whether the node has no reason to ignore the frame: it is not forged, and comes from the directory and incarnation that the node knows. Any frame can
/// justify an action, but only a valid one can require it.
/// </param>
internal readonly record struct ReceivedFrame(NodeId From, byte[] Frame, DirectoryStamp Sender, bool IsValid)
{
    public MessageKind Kind { get; } = FrameFormat.KindOf(Frame);

    /// <summary>The term in the frame. It is meaningful only for the message kinds that begin with a term.</summary>
    public long Term =>
        Frame.Length < FrameFormat.OverheadBytes + sizeof(long) ? 0 : BinaryPrimitives.ReadInt64LittleEndian(Frame.AsSpan(FrameFormat.OverheadBytes));

    public bool IsLeaderMessage => Kind is MessageKind.AppendRequest or MessageKind.Heartbeat or MessageKind.SnapshotChunk;

    public bool IsFollowerResponse =>
        Kind is MessageKind.AppendAccepted or MessageKind.AppendRejected or MessageKind.HeartbeatResponse or MessageKind.SnapshotProgress;

    /// <summary>The leader's round that a follower's response echoes, or 0 for other frames.</summary>
    public long Round => Kind switch
    {
        MessageKind.AppendAccepted => As<AppendAccepted>().Round,
        MessageKind.AppendRejected => As<AppendRejected>().Round,
        MessageKind.HeartbeatResponse => As<HeartbeatResponse>().Round,
        _ => 0,
    };

    public static TMessage Read<TMessage>(ReadOnlySpan<byte> frame)
        where TMessage : struct, IPeerMessage<TMessage>
    {
        var body = new BodyReader(frame[FrameFormat.OverheadBytes..]);
        return TMessage.Read(ref body);
    }

    public TMessage As<TMessage>()
        where TMessage : struct, IPeerMessage<TMessage> => Read<TMessage>(Frame);
}
