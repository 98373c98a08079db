using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Nodes.Scripted.ScriptedNode;

namespace DEngine.Core.Tests.Nodes.Scripted;

/// <summary>Covers the startup of a node, and the order of the steps in a pass.</summary>
public sealed class NodePassTests
{
    [Fact]
    public void A_node_does_not_start_without_an_interval_for_digests() =>
        Assert.Throws<ArgumentOutOfRangeException>(() => new ScriptedNode(DefaultOptions with { DigestInterval = TimeSpan.Zero }));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_node_starts_with_the_state_and_the_time_of_its_snapshot_and_as_a_witness_if_that_lacks_data(bool lacksData)
    {
        TimeSpan time = lacksData ? TimeSpan.Zero : TimeSpan.FromHours(1);
        var node = new ScriptedNode(change: start => StartingAfter(start, new LogPosition(1, 5), time, lacksData));
        Assert.Equal((5L, time, lacksData), (node.Node.AppliedIndex, node.Raft.ClusterTime, node.Raft.IsWitness));
        Assert.Equal(!lacksData, node.Node.Gate.Admits(ReadConsistency.Eventual, node.Now));
    }

    [Fact]
    public void The_network_knows_the_peers_from_startup_and_a_new_one_from_the_pass_that_adds_it()
    {
        var node = new ScriptedNode(members: Voters(2, Learner(3) with { Address = "three:1" }));
        Assert.NotNull(node.Routes);
        int known = node.Routes.Count;
        node.Follow(2, term: 1);
        node.Append(Voters(2, Learner(3) with { Address = "three:1" }, Learner(4) with { Address = "four:1" }));
        node.Pump();
        Assert.Equal(known + 1, node.Routes.Count);
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(1, false)]
    public void An_entry_that_is_more_than_a_century_ahead_is_not_read(int beyondMs, bool isRead)
    {
        ScriptedNode node = Following();
        var stamp = new EntryStamp(TimeSpan.FromDays(36_500) + TimeSpan.FromMilliseconds(beyondMs), default);
        Entry[] entries = [new Entry(new LogPosition(1, 1), EntryKind.Noop, default, stamp)];
        node.TryReceive(2, new AppendRequest(1, default, 0, 1, 1), new(entries));
        Assert.Equal(isRead ? (1L, 0) : (0L, 1), (node.Raft.Log.LastIndex, node.Events.OfType<UndecodableFrame>().Count()));
    }

    [Fact]
    public void A_pass_submits_its_write_then_sends_messages_then_sends_durable_acknowledgements_and_only_then_applies()
    {
        ScriptedNode node = Following();
        node.Append();
        node.Pump();
        node.Persist();
        node.Append();
        node.Commit();
        node.Trace.Clear();
        node.Pump();
        Assert.Equal([("batch", 0), (nameof(HeartbeatResponse), 0), (nameof(AppendAccepted), 0)], node.Trace);
        Assert.Equal(2, node.Machine.PublishedIndex);
    }

    [Fact]
    public void A_promise_of_what_is_already_durable_is_sent_in_the_same_pass()
    {
        ScriptedNode node = Following(entries: 1);
        node.Append(0);
        node.Pump();
        Assert.Single(node.Take<AppendAccepted>());
    }

    [Fact]
    public void A_promise_that_was_sent_is_not_sent_again_with_a_later_one()
    {
        ScriptedNode node = Following(entries: 1);
        node.Receive(3, new VoteRequest(2, node.Raft.Log.Last, LeadershipTransfer: true));
        node.PumpAndPersist();
        node.Follow(3, term: 2);
        node.Trace.Clear();
        node.Append();
        node.PumpAndPersist();
        Assert.Equal(["batch", nameof(AppendAccepted)], node.Trace.Select(step => step.What));
    }

    [Fact]
    public void A_batch_belongs_to_the_disk_until_its_ticket_returns_and_is_then_reused()
    {
        ScriptedNode node = Following();
        node.Append();
        node.Pump();
        PersistBatch batch = node.Batches[^1];
        node.Pump();
        Assert.Equal(1, batch.EntryCount);
        node.Persist();
        node.Pump();
        Assert.True(batch.IsEmpty);
        for (int i = 0; i < 10; i++) node.Apply();
        Assert.Equal(2, node.Batches.Distinct().Count());
    }

    [Fact]
    public void A_pass_applies_a_limited_number_of_entries_and_the_next_pass_follows_immediately()
    {
        ScriptedNode node = Following(options: DefaultOptions with { ApplyEntriesMax = 2 });
        node.Append(3);
        node.Commit();
        node.Pump();
        Assert.Equal((2L, 2L, TimeSpan.Zero), (node.Node.AppliedIndex, node.Node.SettledIndex, node.Node.NextDeadline));
        node.Pump();
        Assert.Equal((3L, 3L, node.Raft.NextDeadline), (node.Node.AppliedIndex, node.Node.SettledIndex, node.Node.NextDeadline));
    }

    [Fact]
    public void Entries_that_are_applied_together_are_published_once_and_a_pass_that_applies_none_publishes_nothing()
    {
        ScriptedNode node = Following(entries: 3);
        node.Pump();
        Assert.Equal(1, node.Machine.Publications);
    }

    [Fact]
    public void A_later_deadline_does_not_put_off_an_earlier_one()
    {
        ScriptedNode node = Following(options: DefaultOptions with { ForwardTimeout = TimeSpan.FromMinutes(1) });
        node.Submit(1);
        Assert.Equal(node.Raft.NextDeadline, node.Node.NextDeadline);
    }

    [Fact]
    public void A_membership_is_reported_once_when_it_is_committed_and_the_initial_one_is_never_reported()
    {
        ScriptedNode node = Following(members: new Membership(Voters(3).Members.ToArray(), isInitial: true));
        node.Append(Voters(4));
        node.PumpAndPersist();
        Assert.Empty(node.Events.OfType<MembersCommitted>());
        node.Apply();
        Assert.Equal([new MembersCommitted(Voters(4))], node.Events.OfType<MembersCommitted>());
    }

    [Fact]
    public void Links_and_callers_are_woken_when_the_node_has_acted_on_the_time_that_has_passed()
    {
        var node = new ScriptedNode();
        var pass = new NodePass(node.Node, new Port(node, () => { }));
        pass.Run();
        Assert.Equal(["take", "step", nameof(PreVoteRequest), nameof(PreVoteRequest), "flush", "wake"], node.Trace.Select(step => step.What));
        Assert.Equal(1, pass.Count);
    }

    [Fact]
    public void Peers_do_not_wait_for_a_response_while_the_node_applies()
    {
        ScriptedNode node = Following();
        node.Append();
        node.PumpAndPersist();
        var port = new Port(node, () => node.Commit());
        new NodePass(node.Node, port).Run();
        Assert.Equal((0, 1), (port.AppliedAtFirstFlush, node.Node.AppliedIndex));
    }

    [Fact]
    public void Messages_that_have_arrived_are_processed_before_timeouts()
    {
        ScriptedNode node = Following();
        new NodePass(node.Node, new Port(node, () => node.Commit())).Run();
        Assert.Empty(node.Take<PreVoteRequest>());
    }

    /// <summary>Waits for an election timeout in each pass.</summary>
    private sealed class Port(ScriptedNode node, Action step) : IPassPort
    {
        public TimeSpan Now => node.Now;

        public long? AppliedAtFirstFlush { get; private set; }

        public void TakeArrivals()
        {
            node.Now += DefaultOptions.Raft.ElectionTimeoutMax;
            node.Trace.Add(("take", 0));
        }

        public void StepArrivals(TimeSpan now)
        {
            Assert.Equal(node.Now, now);
            node.Trace.Add(("step", 0));
            step();
        }

        public void FlushLinks()
        {
            AppliedAtFirstFlush ??= node.Node.AppliedIndex;
            node.Trace.Add(("flush", 0));
        }

        public void WakeCallers() => node.Trace.Add(("wake", 0));
    }
}
