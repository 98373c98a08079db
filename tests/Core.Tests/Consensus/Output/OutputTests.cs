using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Snapshots;
using DEngine.Core.Tests.Raft.Decisions;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Raft.Decisions.ScriptedRaft;

namespace DEngine.Core.Tests.Output;

/// <summary>Covers how the effects of a pass leave the node.</summary>
public sealed class OutputTests
{
    [Fact]
    public void Every_kind_of_requested_effect_makes_the_effects_non_empty()
    {
        Assert.True(new Effects().IsEmpty);
        Action<Effects>[] asks =
        [
            effects => effects.Persist.DropBefore = 1,
            effects => effects.Outbox.Send(N2, new StaleTerm(1)),
            effects => effects.AfterPersist.Send(N2, new StaleTerm(1)),
            effects => effects.Events.Add(new StateConfirmed(1)),
            effects => effects.Snapshots.Add(new SnapshotRequest.MakeRoom()),
        ];
        foreach (Action<Effects> ask in asks)
        {
            var effects = new Effects();
            ask(effects);
            Assert.False(effects.IsEmpty);
        }
    }

    [Fact]
    public void An_outbox_does_not_grow_with_the_passes()
    {
        var outbox = new Outbox();
        long before = GC.GetAllocatedBytesForCurrentThread();
        for (int pass = 0; pass < 10_000; pass++)
        {
            outbox.Send(N2, new Heartbeat(1, 1, 1));
            outbox.Clear();
        }

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 100_000);
    }

    [Fact]
    public void Only_heartbeats_with_a_round_and_their_responses_overtake_other_frames()
    {
        var network = new Frames();
        var sender = new MessageSender(Start().Raft, network);
        sender.Send(N2, new Heartbeat(2, 0, 1));
        sender.Send(N2, new HeartbeatResponse(2, 1));
        sender.Send(N2, new Heartbeat(2, 0, 0));
        sender.Send(N2, new StaleTerm(2));
        Assert.Equal([true, true, false, false], network.Sent.Select(frame => frame.IsAhead));
    }

    /// <summary>A real node never changes a payload. This test does, to detect whether the payload was read again.</summary>
    [Fact]
    public void The_same_append_to_several_peers_is_encoded_once()
    {
        ScriptedRaft node = Leading();

        // The log would copy a shorter payload.
        byte[] payload = new byte[PayloadSlabs.OwnArrayBytesMin];
        Assert.True(node.Raft.Propose(EntryKind.Command, payload, node.Now, out _));
        var network = new Frames();
        var sender = new MessageSender(node.Raft, network);
        var append = new AppendRequest(3, At(3, 4), 4, 0, 1);
        sender.Send(N2, append);
        payload[0] = 2;
        sender.Send(N3, append);
        sender.Send(N2, new StaleTerm(3));
        sender.Send(N3, append);
        Assert.Equal(network.Sent[0].Bytes, network.Sent[1].Bytes);
        Assert.NotEqual(network.Sent[0].Bytes, network.Sent[3].Bytes);
        Assert.Equal(network.Sent[0].Bytes.Length, network.Sent[3].Bytes.Length);
    }

    private sealed class Frames : INetwork
    {
        public List<(byte[] Bytes, bool IsAhead)> Sent { get; } = [];

        public void Send(NodeId target, ReadOnlySpan<byte> frame) => Sent.Add((frame.ToArray(), false));

        public void SendAhead(NodeId target, ReadOnlySpan<byte> frame) => Sent.Add((frame.ToArray(), true));
    }
}
