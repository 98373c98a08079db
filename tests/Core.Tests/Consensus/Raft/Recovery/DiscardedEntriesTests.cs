using DEngine.Core.Recovery;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using FsCheck.Xunit;

namespace DEngine.Core.Tests.Raft.Recovery;

/// <summary>
/// A node that was unreachable while a loss was accepted keeps what may be the only copy of committed entries, although it does not know
/// that they were committed (invariant Y7; docs/operating/recovery.md).
/// </summary>
public sealed class DiscardedEntriesTests
{
    [Fact]
    public void A_node_that_was_unreachable_keeps_the_entries_that_the_others_have_given_up()
    {
        Cluster cluster = WithLoss(out Member leader);
        LogPosition last = cluster[3].Raft.Log.Last;
        RestartAndReconnectN3(cluster, leader);
        Assert.True(cluster[3].Raft.IsAbandoned);
        Assert.Equal(last, cluster[3].Raft.Log.Last);
        Assert.Equal([RecoveryStage.Abandoned], cluster[3].Recovery);
        Assert.True(leader.Raft.IsLeader);
    }

    [Fact]
    public void A_returning_node_keeps_given_up_entries_although_the_leader_sends_a_snapshot()
    {
        Cluster cluster = WithLoss(out Member leader);
        LogPosition last = cluster[3].Raft.Log.Last;
        for (byte i = 0; i < 9; i++) leader.Propose(i);
        RunHeartbeat(cluster, leader, 2);
        leader.SaveSnapshot();
        RestartAndReconnectN3(cluster, leader);
        Assert.True(cluster[3].Raft.IsAbandoned);
        Assert.Equal(last, cluster[3].Raft.Log.Last);
    }

    /// <summary>
    /// A restarted node forgets that it is abandoned. The leader must not rely on its earlier notice, or the node would never find out again.
    /// </summary>
    [Fact]
    public void An_abandoned_node_is_abandoned_again_after_a_restart()
    {
        Cluster cluster = WithLoss(out Member leader);
        RestartAndReconnectN3(cluster, leader);
        RestartAndReconnectN3(cluster, leader);
        Assert.True(cluster[3].Raft.IsAbandoned);
    }

    [Fact]
    public void A_second_loss_changes_nothing()
    {
        Cluster cluster = WithLoss(out Member leader);
        RunHeartbeat(cluster, leader, 2);
        for (uint id = 1; id <= 2; id++) cluster[id].RestartWithout(1);
        Member next = AcceptLossAndElect(cluster, leader: 1, accepting: [1, 2]);
        RestartAndReconnectN3(cluster, next);
        Assert.True(cluster[3].Raft.IsAbandoned);
    }

    /// <summary>The node's last entries were never committed, because a later leader without them was elected before the loss.</summary>
    [Fact]
    public void A_node_that_holds_no_more_than_was_kept_follows()
    {
        var cluster = new Cluster(3, isForming: true);
        Member first = cluster.Elect(3);
        RunHeartbeat(cluster, first, 1);
        cluster.Cut(3);
        for (byte i = 0; i < 5; i++) first.Propose(i);
        cluster.Run();
        cluster.Pass(cluster.Options.ElectionTimeoutMax * 2);
        Member second = cluster.Elect(1);
        RunHeartbeat(cluster, second, 1);
        second.Propose(9);
        cluster.Run();
        cluster[1].RestartWithout(1);
        cluster[2].RestartWithout(1);
        Member leader = AcceptLossAndElect(cluster, leader: 2, accepting: [1, 2]);
        RestartAndReconnectN3(cluster, leader);
        Assert.False(cluster[3].Raft.IsAbandoned);
        Assert.Equal(leader.Raft.Log.Last, cluster[3].Raft.Log.Last);
    }

    /// <summary>
    /// n3 has entries that were never committed. Nodes that had lost nothing then elected a leader without those entries. n1 accepts a loss
    /// from before that election, which must not make n3 keep them.
    /// </summary>
    [Fact]
    public void Entries_that_a_later_leader_did_not_have_do_not_count_as_given_up()
    {
        var cluster = new Cluster(5, isForming: true);
        Member first = cluster.Elect(3);
        first.Propose(0);
        RunHeartbeat(cluster, first, 1);
        cluster.Cut(3);
        for (byte i = 0; i < 3; i++) first.Propose(i);
        cluster.Run();
        cluster.Cut(1);
        cluster[1].RestartWithout(1);
        cluster.Pass(cluster.Options.ElectionTimeoutMax * 2);
        Member second = cluster.Elect(2);
        second.Propose(9);
        cluster.Run();
        cluster.Heal();
        cluster.Cut(3);
        cluster.Cut(2);
        Member leader = AcceptLossAndElect(cluster, leader: 5, accepting: [1]);
        Assert.NotEqual(second.Raft.Membership.History, leader.Raft.Membership.History);
        RestartAndReconnectN3(cluster, leader);
        Assert.False(cluster[3].Raft.IsAbandoned);
        Assert.Equal(leader.Raft.Log.Last, cluster[3].Raft.Log.Last);
    }

    /// <summary>A voter learned the candidate's term, lost the end of its log, accepted that loss, and then voted.</summary>
    [Fact]
    public void The_entries_of_a_leaders_own_term_are_not_given_up_by_its_voters()
    {
        var cluster = new Cluster(3, isForming: true);
        RunHeartbeat(cluster, cluster.Elect(1), 1);
        cluster.Pass(cluster.Options.ElectionTimeoutMax * 2);
        cluster.Campaign(2);
        List<SentMessage> votes = [];
        while (votes.Count == 0)
        {
            SentMessage letter = cluster.Mail[0];
            cluster.Mail.RemoveAt(0);
            cluster.Deliver(letter);
            votes = cluster.Take<VoteResponse>(to: 2);
        }

        var vote = (VoteResponse)votes[0].Message;
        cluster.Deliver(votes[0] with { Message = vote with { GivenUpTerm = vote.Term } });
        Assert.True(cluster[2].Raft.IsLeader);
        Assert.Equal(vote.Term - 1, Assert.Single(cluster[2].Raft.Membership.Losses.All.ToArray()).Term);
    }

    /// <summary>
    /// Nodes lose the ends of their logs and are cut off at random, and an operator accepts the losses. A node never replaces a committed entry
    /// that it still holds, whatever the others have given up. An abandoned node always holds an entry that the leader lacks.
    /// </summary>
    [Property(MaxTest = 200)]
    public void No_node_replaces_a_committed_entry_that_it_holds(int seed)
    {
        var random = DeterministicRandom.For((ulong)seed, 1);
        int nodes = random.Next(2) == 0 ? 3 : 5;
        var cluster = new Cluster(nodes, isForming: true);
        RunHeartbeat(cluster, cluster.Elect(1), 1);
        var held = new HashSet<(uint Node, LogPosition Entry)>();
        var abandoned = new HashSet<uint>();
        for (int step = 0; step < 60; step++)
        {
            uint id = 1 + (uint)random.Next(nodes);
            Member member = cluster[id];
            uint lost = 0;
            switch (random.Next(10))
            {
                case 0:
                    cluster.Cut(id);
                    break;
                case 1:
                    cluster.Heal();
                    break;
                case 2 when member.Raft.Log.LastIndex - member.Raft.Log.Base.Index > 3:
                    member.RestartWithout((int)random.Between(1, 3));
                    lost = id;
                    break;
                case 3:
                    for (uint other = 1; other <= nodes; other++)
                    {
                        if (cluster[other].Raft.IsRecovering) cluster[other].AcceptLoss();
                    }

                    break;
                case 4 or 5 or 6:
                    cluster.Campaign(id);
                    break;
                default:
                    if (member.Raft.IsLeader) member.Propose((byte)step);
                    break;
            }

            for (uint other = 1; other <= nodes; other++)
            {
                if (cluster[other].Raft.IsLeader) cluster.RunHeartbeat(other);
            }

            cluster.Run();
            held.RemoveWhere(entry => entry.Node == lost && !cluster[lost].Raft.Log.Contains(entry.Entry));
            foreach ((uint node, LogPosition entry) in held)
                Assert.True(cluster[node].Raft.Log.Contains(entry), $"n{node} has replaced {entry}, which was committed");
            RecordCommittedEntries(cluster, nodes, held);
            for (uint other = 1; other <= nodes; other++)
            {
                if (!cluster[other].Raft.IsAbandoned || !abandoned.Add(other)) continue;
                Member leader = cluster[cluster[other].Raft.Leader.Value];
                Assert.False(leader.Raft.Log.Contains(cluster[other].Raft.Log.Last), $"n{other} is abandoned, and holds nothing that its leader has not");
            }
        }
    }

    private static void RecordCommittedEntries(Cluster cluster, int nodes, HashSet<(uint Node, LogPosition Entry)> held)
    {
        for (uint id = 1; id <= nodes; id++)
        {
            for (long index = 1; index <= cluster[id].Raft.CommitIndex; index++)
            {
                LogPosition committed = cluster[id].Raft.Log[index].Position;
                for (uint other = 1; other <= nodes; other++)
                {
                    if (cluster[other].Raft.Log.Contains(committed)) held.Add((other, committed));
                }
            }
        }
    }

    /// <summary>
    /// n1 commits three entries with n3, which forgets at its restart that they are committed. n1 loses them while n3 is unreachable, and an
    /// operator makes n1 accept the loss. n1 and n2 are a majority.
    /// </summary>
    private static Cluster WithLoss(out Member leader)
    {
        var cluster = new Cluster(3, isForming: true);
        Member first = cluster.Elect(1);
        RunHeartbeat(cluster, first, 1);
        cluster.Cut(2);
        for (byte i = 0; i < 3; i++) first.Propose(i);
        cluster.Run();
        Assert.Equal(first.Raft.Log.LastIndex, first.Raft.CommitIndex);
        cluster.Heal();
        cluster.Cut(3);
        first.RestartWithout(3);
        leader = AcceptLossAndElect(cluster, leader: 2, accepting: [1]);
        RunHeartbeat(cluster, leader, 1);
        return cluster;
    }

    /// <summary>Makes nodes accept their loss, as an operator would, and then elects a leader.</summary>
    private static Member AcceptLossAndElect(Cluster cluster, uint leader, uint[] accepting)
    {
        foreach (uint node in accepting) cluster[node].AcceptLoss();
        cluster.Mail.Clear();
        cluster.Pass(cluster.Options.ElectionTimeoutMax * 2);
        return cluster.Elect(leader);
    }

    private static void RestartAndReconnectN3(Cluster cluster, Member leader)
    {
        cluster[3].Restart();
        cluster[3].Pump();
        cluster.Heal();
        RunHeartbeat(cluster, leader, 8);
    }

    private static void RunHeartbeat(Cluster cluster, Member leader, int times)
    {
        for (int i = 0; i < times; i++)
        {
            cluster.RunHeartbeat(leader.Id.Value);
            cluster.Run();
        }
    }
}
