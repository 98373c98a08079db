using System.Buffers.Binary;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Simulation.Invariants.Conduct;

/// <summary>A frame that has reached a node.</summary>
/// <param name="From">The sender.</param>
/// <param name="Frame">The bytes.</param>
/// <param name="Sender">What the sender said of its directory.</param>
/// <param name="IsValid">
/// The node has no reason to ignore it: it is not forged, and comes from the directory and the life that the node knows. Any frame may be the cause of
/// something; only a valid one obliges to anything.
/// </param>
internal readonly record struct Heard(NodeId From, byte[] Frame, DirectoryStamp Sender, bool IsValid)
{
    public MessageKind Kind { get; } = FrameFormat.KindOf(Frame);

    /// <summary>Of the kinds that begin with one.</summary>
    public long Term =>
        Frame.Length < FrameFormat.OverheadBytes + sizeof(long) ? 0 : BinaryPrimitives.ReadInt64LittleEndian(Frame.AsSpan(FrameFormat.OverheadBytes));

    public bool IsOfLeader => Kind is MessageKind.AppendRequest or MessageKind.Heartbeat or MessageKind.SnapshotChunk;

    public bool IsOfFollower =>
        Kind is MessageKind.AppendAccepted or MessageKind.AppendRejected or MessageKind.HeartbeatResponse or MessageKind.SnapshotProgress;

    /// <summary>The leader's round that a follower's answer repeats; 0 for other frames.</summary>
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
