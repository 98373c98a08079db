using DEngine.Core.Nodes;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Tests.Nodes;

/// <summary>Every wait in a node ends, and a node rejects requests that it may not serve.</summary>
public sealed class NodeWaitsTests
{
    private static readonly NodeId Leader = new(2);

    [Fact]
    public void A_confirmed_read_whose_entries_never_arrive_fails_at_its_timeout()
    {
        var world = new LoneNode();
        Node follower = world.Start(voters: 3);
        AskAndConfirm(world, follower, term: 1);
        Assert.Equal(1, follower.PendingReads);
        Assert.Empty(world.Reads);

        Assert.True(follower.NextDeadline <= At(30) + new NodeOptions().ForwardTimeout);
        TimeSpan later = At(31) + new NodeOptions().ForwardTimeout;
        follower.Tick(later);
        follower.Pump(later);
        Assert.Equal([(7UL, ReadStatus.NoLeader)], world.Reads);
        Assert.Equal(0, follower.PendingReads);
    }

    /// <summary>The node may have applied entries that the others gave up while it was unreachable (Y6).</summary>
    [Fact]
    public void A_confirmed_read_waits_until_the_leader_is_known_to_have_what_was_applied_here()
    {
        var world = new LoneNode();
        Node follower = world.Start(voters: 3, start => LoneNode.AfterSnapshot(start, entries: 9));
        AskAndConfirm(world, follower, term: 2);
        Assert.Empty(world.Reads);

        Entry[] next = [new Entry(new LogPosition(2, 10), EntryKind.Noop, default)];
        var append = new AppendRequest(2, new LogPosition(1, 9), 9, 1, next.Length);
        follower.Deliver(Leader, default, LoneNode.Frame(buffer => MessageEncoder.Write(buffer, append, new(next))), At(40));
        follower.Pump(At(40));
        Assert.Equal([(7UL, ReadStatus.Ready)], world.Reads);
    }

    [Fact]
    public void A_read_that_a_leader_was_asked_about_does_not_wait_for_it_once_another_leads()
    {
        var world = new LoneNode();
        Node follower = world.Start(voters: 3);
        follower.Deliver(Leader, default, LoneNode.Frame(buffer => MessageEncoder.Write(buffer, new Heartbeat(1, 0, 1))), At(10));
        follower.Pump(At(10));
        follower.SubmitRead(7, ReadConsistency.Linearizable);
        follower.Pump(At(20));
        Assert.Empty(world.Reads);

        follower.Deliver(new NodeId(3), default, LoneNode.Frame(buffer => MessageEncoder.Write(buffer, new Heartbeat(2, 0, 1))), At(30));
        follower.Pump(At(30));
        Assert.Equal([(7UL, ReadStatus.NoLeader)], world.Reads);
    }

    [Fact]
    public void A_leader_whose_disk_is_full_rejects_commands_and_accepts_them_again_when_there_is_free_space()
    {
        var world = new LoneNode();
        Node leader = world.Start(voters: 1);
        TimeSpan now = leader.NextDeadline;
        for (int i = 0; i < 4; i++)
        {
            leader.Tick(now);
            leader.Pump(now);
            world.Persist(leader, now);
        }

        Assert.True(leader.Raft.IsLeader);
        leader.IsStorageFull = true;
        leader.SubmitCommand(1, EntryKind.RegisterSession, default, now);
        Assert.Equal([(1UL, CommandStatus.StorageFull)], world.Commands);

        leader.IsStorageFull = false;
        leader.SubmitCommand(2, EntryKind.RegisterSession, default, now);
        leader.Pump(now);
        world.Persist(leader, now);
        leader.Pump(now);
        Assert.Equal((2UL, CommandStatus.Applied), world.Commands[^1]);
    }

    /// <summary>Submits a linearizable read, to which the leader of the term responds with read index 5.</summary>
    private static void AskAndConfirm(LoneNode world, Node follower, long term)
    {
        follower.Deliver(Leader, default, LoneNode.Frame(buffer => MessageEncoder.Write(buffer, new Heartbeat(term, 0, 1))), At(10));
        follower.Pump(At(10));
        world.Sent.Clear();
        follower.SubmitRead(7, ReadConsistency.Linearizable);
        follower.Pump(At(20));
        ulong id = world.ReadIndexRequested();
        follower.Deliver(Leader, default, LoneNode.Frame(buffer => MessageEncoder.Write(buffer, new ReadIndexResponse(id, 5))), At(30));
        follower.Pump(At(30));
    }

    private static TimeSpan At(double milliseconds) => TimeSpan.FromMilliseconds(milliseconds);
}
