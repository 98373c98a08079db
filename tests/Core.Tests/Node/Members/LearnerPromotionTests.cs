using DEngine.Core.Members;
using DEngine.Core.Orders;
using DEngine.Core.Replication;
using DEngine.Core.Tests.Members.Scripted;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Members.Scripted.Roster;

namespace DEngine.Core.Tests.AdminRequests;

/// <summary>Covers how a leader handles promotable learners by itself (Z13). They may lack two entries, and are stale after ten seconds.</summary>
public sealed class LearnerPromotionTests
{
    [Theory]
    [InlineData("1 2lp 3l", 100, "n1 n2 (n3)")]
    [InlineData("1 2lp 3l", 101, "n1 (n2) (n3)")]
    [InlineData("1 2lp 3lp", 0, "n1 +n2 +n3")]
    [InlineData("1 2lpw", 0, "n1 (n2)")]
    [InlineData("1 2lp 3lpw", 0, "n1 +n2 +n3")]
    [InlineData("1 2lp 3lpw 4lpw", 0, "n1 n2 (n3) (n4)")]
    public void Learners_that_responded_within_a_heartbeat_are_promoted_together_and_witnesses_only_as_a_minority(string members, int silentMs, string after)
    {
        var watch = new Watch(members);
        Membership before = watch.Leader.Raft.Membership;
        Assert.Equal(after, watch.Tick(silentMs));
        Assert.Equal(after == before.ToString() ? [] : [before], watch.Leader.EventsOf<ChangeProposed>().Select(reported => reported.Before));
    }

    [Fact]
    public void A_learner_is_promoted_only_when_it_holds_the_current_membership()
    {
        var watch = new Watch("1 2lp");
        watch.Leader.Change(new MembershipChange(N3, MembershipTarget.Learner));
        Assert.Equal("n1 (n2) (n3)", watch.Tick(0));
        watch.Leader.Acknowledge(2);
        Assert.Equal("n1 n2 (n3)", watch.Tick(0));
    }

    [Fact]
    public void A_promotion_that_has_to_wait_is_made_and_reported_once_when_it_becomes_possible()
    {
        var watch = new Watch("1 2 3lp");
        watch.Leader.Change(new MembershipChange(N4, MembershipTarget.Learner));
        watch.Leader.Acknowledge(3);
        Assert.Equal("n1 n2 (n3) (n4)", watch.Tick(0));
        watch.Leader.Acknowledge(2);
        Assert.Equal("n1 n2 n3 (n4)", watch.Tick(0));
        Assert.Equal([new MembershipChange(N3, MembershipTarget.Voter)], Assert.Single(watch.Leader.EventsOf<ChangeProposed>()).Changes);
    }

    [Fact]
    public void A_learner_that_responds_but_stays_behind_is_reported_once_after_half_of_the_timeout_and_removed_at_its_end()
    {
        var watch = new Watch("1 2lp");
        watch.Leader.Propose(3);
        watch.Tick(1000);
        watch.Tick(4999, respondingNode: 2);
        Assert.Empty(watch.Leader.EventsOf<LearnerStalls>());
        watch.Tick(1, respondingNode: 2);
        Assert.Equal([new LearnerStalls(N2, 3)], watch.Leader.EventsOf<LearnerStalls>());
        Assert.Equal("n1 (n2)", watch.Tick(4999, respondingNode: 2));
        Assert.Equal("n1", watch.Tick(1, respondingNode: 2));
        Assert.Empty(watch.Leader.EventsOf<LearnerStalls>());
        Assert.True(watch.Leader.Raft.Membership.WasRemoved(N2));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void More_entries_or_more_bytes_of_a_snapshot_restart_a_learners_timeout(bool isSnapshot)
    {
        var watch = new Watch("1 2lp");
        watch.Leader.Propose(9);
        watch.Tick(1000);
        watch.Tick(9000);
        if (isSnapshot)
        {
            PeerProgress peer = watch.Leader.Raft.ProgressOf(N2)!;
            peer.BeginTransfer(new SnapshotId(new LogPosition(2, 5), 1000, 1));
            peer.Transfer!.OnProgress(100, watch.Leader.Now);
        }
        else
        {
            watch.Leader.AcknowledgeUpTo(2, 2);
        }

        watch.Tick(0);
        Assert.Equal("n1 (n2)", watch.Tick(9999));
        Assert.Equal(2, watch.Leader.EventsOf<LearnerStalls>().Count);
        Assert.Equal("n1", watch.Tick(1));
    }

    [Theory]
    [InlineData(500, "n1 n2")]
    [InlineData(1500, "n1 (n2)")]
    public void A_learner_that_keeps_up_with_many_writes_stays_and_is_promoted_if_it_is_less_than_an_election_timeout_behind(int behindMs, string after)
    {
        var watch = new Watch("1 2lp");
        for (int ms = 0; ms < 30_000 && !watch.Leader.Raft.Membership.IsVoter(N2); ms += 100)
        {
            watch.Leader.Now += Ms(100);
            watch.Leader.Propose(10);
            if (ms < behindMs) continue;
            watch.Leader.AcknowledgeUpTo(2, watch.Leader.Raft.Log.LastIndex - (behindMs / 10));
            watch.Tick(0);
        }

        Assert.Equal(after, watch.Tick(0));
        Assert.Empty(watch.Leader.EventsOf<LearnerStalls>());
    }

    [Fact]
    public void A_witness_that_waits_for_servers_is_not_stale_but_a_silent_one_is()
    {
        var watch = new Watch("1 2lpw 3lpw");
        watch.Tick(0);
        Assert.Equal("n1 (n2)", watch.Tick(10_000, respondingNode: 2));
        watch.Leader.Pump();
        Assert.Equal("n1 (n2)", watch.Tick(9999));
        Assert.Equal("n1", watch.Tick(1));
    }

    [Fact]
    public void A_follower_watches_no_learner_and_each_leader_restarts_the_timeout()
    {
        var watch = new Watch("1 2 3lp");
        watch.Tick(101);
        watch.Leader.Follow(term: 3);
        watch.Tick(6000);
        watch.Leader.Elect().Acknowledge(2);
        watch.Tick(0);
        Assert.Equal("n1 n2 (n3)", watch.Tick(4999, respondingNode: 2));
        Assert.Empty(watch.Leader.EventsOf<LearnerStalls>());
    }

    private sealed class Watch
    {
        private readonly LearnerPromotion _promotion;

        public Watch(string members)
        {
            Leader = new ScriptedRaft(members).Lead();
            _promotion = new LearnerPromotion(Leader.Raft, ScriptedRaft.Options);
        }

        public ScriptedRaft Leader { get; }

        /// <returns>The members afterwards.</returns>
        public string Tick(int afterMs, uint? respondingNode = null)
        {
            Leader.Now += Ms(afterMs);
            if (respondingNode is { } id) Leader.ReceiveFrom(id);
            _promotion.Tick(Leader.Now);
            return Leader.Raft.Membership.ToString();
        }
    }
}
