using DEngine.Core.Recovery;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using static DEngine.Core.Tests.Raft.Decisions.ScriptedRaft;

namespace DEngine.Core.Tests.Raft.Decisions;

/// <summary>Covers when a node restores log entries that were lost to corruption (Y5).</summary>
public sealed class GapRepairDecisionTests
{
    private static readonly RaftSetup Corrupted = new() { Recovery = RecoveryReason.Damaged, Term = 3 };

    [Fact]
    public void A_repair_restores_the_log_and_its_members_and_ends_the_recovery()
    {
        ScriptedRaft node = Start(Corrupted);
        Entry[] fills = Entries(3, 2, 2);
        Assert.True(node.Raft.TryFill(fills, [MembersEntry(At(3, 5), "1 2 4")], node.Now));
        Assert.Equal(fills, node.Pass().Written.Fills);
        Assert.Equal((5, 0, RecoveryReason.None), (node.Written.FilledThrough, node.Written.EntryCount, node.Written.Recovery));
        Assert.Equal(("1 1 2 2 3", 3), (Cluster.Terms(node.Raft), node.Raft.DurableIndex));
        Assert.Equal([RecoveryStage.Filled], node.Stages);
        Assert.Equal(6, node.Peer(4).Next);
    }

    [Fact]
    public void A_repair_replaces_superseded_entries_and_the_membership_that_they_held()
    {
        ScriptedRaft node = Start(Corrupted with { Logged = (3, "1 2") });
        Assert.True(node.Raft.TryFill(Entries(3, 3), Entries(4, 3), node.Now));
        Assert.Equal(("1 1 3 3", 2, "n1 n2 n3"), (Cluster.Terms(node.Raft), node.Raft.DurableIndex, node.Raft.Membership.ToString()));
        Assert.Single(node.Pass().Sync().TimeOut().SentTo<PreVoteRequest>(3));
    }

    /// <summary>The log is 1:1 1:2 2:3, of which the first is compacted.</summary>
    [Theory]
    [InlineData(4, new long[] { 2, 2 }, 1, "1 2 2 2")]
    [InlineData(2, new long[] { 1, 2, 2 }, 3, "1 2 2")]
    [InlineData(3, new long[] { 3, 3 }, 2, "1 3 3")]
    [InlineData(3, new long[] { 3, 3 }, 3, null)]
    [InlineData(1, new long[] { 1, 1, 2, 2 }, 1, null)]
    [InlineData(5, new long[] { 2, 2 }, 1, null)]
    public void Entries_are_restored_if_they_connect_to_the_log_and_replace_nothing_committed(long first, long[] terms, long committed, string? after)
    {
        RaftSetup setup = Corrupted with { Compacted = 1, Committed = committed };
        (ScriptedRaft filled, ScriptedRaft extended) = (Start(setup), Start(setup));
        Entry[] entries = Entries(first, terms);
        Assert.Equal(after is not null, filled.Raft.TryFill(entries[..1], entries[1..], filled.Now));
        extended.Raft.TryExtend([.. entries], extended.Now);
        Assert.Equal((after ?? "1 2", after ?? "1 2"), (Cluster.Terms(filled.Raft), Cluster.Terms(extended.Raft)));
        Assert.True(extended.Raft.IsRecovering);
    }

    [Theory]
    [InlineData(RecoveryReason.None, false)]
    [InlineData(RecoveryReason.UnsyncedLost, false)]
    [InlineData(RecoveryReason.Damaged, true)]
    public void Nothing_is_restored_without_corruption_or_after_the_loss_was_accepted(RecoveryReason reason, bool isAccepted)
    {
        ScriptedRaft node = Start(new() { Recovery = reason });
        if (isAccepted) node.Raft.AcceptLoss(node.Now, N2, N3);
        Assert.False(node.Raft.TryFill(Entries(4, 2), Entries(5, 2), node.Now));
        node.Raft.TryExtend([.. Entries(4, 2)], node.Now);
        Assert.Equal(3, node.Raft.Log.LastIndex);
    }

    [Fact]
    public void A_repair_needs_an_entry()
    {
        ScriptedRaft node = Start(Corrupted);
        Assert.False(node.Raft.TryFill([], Entries(4, 2), node.Now));
    }

    [Fact]
    public void A_log_is_not_extended_with_entries_of_an_older_term_or_while_the_node_has_a_leader()
    {
        ScriptedRaft node = Start(Corrupted);
        node.Raft.TryExtend([.. Entries(3, 1, 1)], node.Now);
        node.ReceiveFromLeader(3).Raft.TryExtend([.. Entries(4, 2)], node.Now);
        Assert.Equal("1 1 2", Cluster.Terms(node.Raft));
    }
}
