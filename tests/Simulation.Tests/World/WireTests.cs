using System.Buffers.Binary;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Tests.Invariants;
using DEngine.Simulation.World.Network;
using DEngine.Simulation.World.Nodes;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.World;

/// <summary>Frames that no correct node sends are detected, both when they are sent and when they arrive.</summary>
public sealed class WireTests
{
    private readonly Stage _stage = new();
    private readonly byte[] _right = Frame(new AppendAccepted(1, new LogPosition(1, 1), 0));

    private SimulatedNode Leader => _stage[1];

    [Fact]
    public void A_sent_frame_must_be_addressed_to_another_node_and_be_decodable()
    {
        PromiseChecker checker = _stage.World.Promises;
        void Send(NodeId target, byte[] frame) => checker.OnSend(_stage.Node(2), 1, target, frame);
        Send(N1, _right);
        AssertViolation("WIRE", "sends a AppendAccepted to itself", () => Send(N2, _right));
        AssertViolation("WIRE", "sends a frame that cannot be decoded", () => Send(N1, WithoutBody(MessageKind.AppendAccepted)));
    }

    [Fact]
    public void A_frame_parses_unless_it_was_corrupted()
    {
        byte[] corrupted = [.. _right[..^1], (byte)(_right[^1] ^ 1)];
        Leader.OnFrame(1, OfN2(_right));
        Leader.OnCorruptedFrame(1, OfN2(corrupted));
        AssertViolation("WIRE", "received a frame that does not parse", () => Leader.OnFrame(1, OfN2(corrupted)));
        AssertViolation("WIRE", "accepted a corrupted frame of n2 as valid", () => Leader.OnCorruptedFrame(1, OfN2(_right)));
    }

    [Fact]
    public void Only_a_forged_frame_may_be_undecodable()
    {
        SimulatedFrame empty = OfN2(WithoutBody(MessageKind.AppendAccepted));
        Leader.OnFrame(1, empty with { IsForged = true });
        Assert.Equal(1, Leader.Rejected);
        AssertViolation("WIRE", "cannot decode a frame of n2", () => Leader.OnFrame(1, empty));
    }

    [Fact]
    public void A_recovery_notice_must_be_decodable()
    {
        DirectoryChecker checker = _stage.World.Directories;
        Assert.Null(checker.OnArriving(Leader, 1, OfN2(_right)));
        AssertViolation("WIRE", "a frame arrives that cannot be decoded", () => checker.OnArriving(Leader, 1, OfN2(WithoutBody(MessageKind.RecoveryNotice))));
    }

    private SimulatedFrame OfN2(byte[] bytes) => new(bytes, new SenderDirectory(_stage.Raft(2).Stamp, _stage[2].Truth.Past));

    /// <summary>Returns a frame without a body, whose length and checksums are valid.</summary>
    private byte[] WithoutBody(MessageKind kind)
    {
        byte[] frame = _right[..FrameFormat.OverheadBytes];
        frame[FrameFormat.HeaderBytes] = (byte)kind;
        BinaryPrimitives.WriteInt32LittleEndian(frame, frame.Length - FrameFormat.HeaderBytes);
        byte[] length = frame[..sizeof(int)];
        BinaryPrimitives.WriteUInt32LittleEndian(frame.AsSpan(FrameFormat.HeaderChecksumOffset), Crc32C.Compute(length));
        BinaryPrimitives.WriteUInt32LittleEndian(frame.AsSpan(FrameFormat.ChecksumOffset), Crc32C.Compute([.. length, .. frame[FrameFormat.HeaderBytes..]]));
        Assert.Equal(FrameStatus.Frame, FrameParser.Parse(frame, FrameFormat.PeerFrameBytesMax).Status);
        return frame;
    }
}
