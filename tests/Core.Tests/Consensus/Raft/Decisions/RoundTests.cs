using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Core.Reads;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using static DEngine.Core.Tests.Raft.Decisions.ScriptedRaft;

namespace DEngine.Core.Tests.Raft.Decisions;

/// <summary>
/// Covers the heartbeat rounds that confirm leadership, and what depends on them: reads, the lease, and the tenure, which is the period in which a leader
/// may run leader services (thesis §6.4, E5).
/// </summary>
public sealed class RoundTests
{
    [Fact]
    public void A_read_shares_the_round_of_a_heartbeat_in_its_pass()
    {
        ScriptedRaft node = Leading().Wait(100);
        Assert.True(node.Raft.RequestRead(default, TimeSpan.MaxValue, node.Now));
        Assert.Equal(new Heartbeat(3, 4, 1), Assert.IsType<Heartbeat>(Assert.Single(node.Tick().SentTo<object>(2))) with { Time = default });
        Assert.Equal(4, TakeReadIndex(node.Confirmed(2)));
    }

    [Fact]
    public void The_only_voter_serves_a_read_in_its_pass_and_asks_no_learner()
    {
        ScriptedRaft node = Read(Leading(new() { Members = "1 (2)" }));
        Assert.Empty(node.Sent);
        Assert.Equal(4, TakeReadIndex(node));
    }

    [Fact]
    public void A_read_whose_round_is_confirmed_is_served_with_the_first_commit_of_the_term()
    {
        ScriptedRaft node = Read(Start().Win().Sync()).Confirmed(2);
        Assert.Null(TakeReadIndex(node));
        Assert.Equal(4, TakeReadIndex(node.Accepted(2)));
    }

    [Theory]
    [InlineData(0, 12.5)]
    [InlineData(95, 5)]
    public void Reads_after_a_recent_round_wake_the_leader_for_the_next_round_or_for_the_heartbeat(int sinceBeatMs, double waitMs)
    {
        ScriptedRaft node = Read(Read(Leading().Wait(sinceBeatMs)));
        Assert.Empty(node.Sent);
        Assert.Equal(node.Now + Ms(waitMs), node.Raft.NextDeadline);
        Assert.Equal(2, node.TimeOut().Raft.Round);
    }

    [Fact]
    public void A_read_that_expires_before_it_has_a_round_needs_none_and_does_not_hold_up_the_next()
    {
        ScriptedRaft node = Leading();
        Assert.True(node.Raft.RequestRead(default, node.Now, node.Now));
        Assert.True(node.Raft.TryTakeExpiredRead(node.Now, out _));
        Assert.Empty(node.Pass().Sent);
        Assert.Equal(4, TakeReadIndex(Read(node).Confirmed(2)));
    }

    [Fact]
    public void A_tenure_begins_a_timeout_after_the_election_and_ends_three_quarters_of_one_after_a_confirmed_round()
    {
        ScriptedRaft node = Leading().Wait(900).Tick().Confirmed(2);
        TimeSpan until = node.Now + Ms(750);
        Assert.Null(node.Raft.TenureUntil(node.Now + Ms(100) - OneTick));
        Assert.Equal(until, node.Raft.TenureUntil(node.Now + Ms(100)));
        Assert.Equal(until, node.Raft.TenureUntil(until - OneTick));
        Assert.Null(node.Raft.TenureUntil(until));
        Assert.Null(node.Wait(100).From(2, new StaleTerm(4)).Raft.TenureUntil(node.Now));
    }

    [Fact]
    public void There_is_no_tenure_before_a_commit_in_the_term()
    {
        ScriptedRaft node = Start().Win().Sync().Wait(1000).Tick().Confirmed(2);
        Assert.Null(node.Raft.TenureUntil(node.Now));
        Assert.NotNull(node.Accepted(2).Raft.TenureUntil(node.Now));
    }

    [Fact]
    public void A_tenure_is_not_renewed_while_a_change_of_the_members_is_not_committed()
    {
        ScriptedRaft node = Leading().Wait(1000).Tick().Confirmed(2);
        TimeSpan until = node.Now + Ms(750);
        Assert.Equal(until, node.Raft.TenureUntil(node.Now));
        node.Change(4, MembershipTarget.Learner).Sync().TimeOut().Confirmed(2);
        Assert.Equal(until, node.Raft.TenureUntil(node.Now));
        Assert.Equal(until + Ms(100), node.Accepted(2).Raft.TenureUntil(node.Now));
    }

    [Fact]
    public void The_only_voter_needs_no_round_for_its_tenure()
    {
        ScriptedRaft node = Leading(new() { Members = "1" }).Wait(1000);
        Assert.Equal(node.Now + Ms(750), node.Raft.TenureUntil(node.Now));
    }

    [Theory]
    [InlineData(420, 380, 315)]
    [InlineData(4000, 500, 750)]
    public void Lease_and_tenure_are_based_on_the_shortest_protection_among_the_members(uint protectsMs, int leaseMs, int tenureMs)
    {
        ScriptedRaft node = Leading(new() { AreDirectoriesKnown = true })
            .ReceiveHandshake(3, new DirectoryStamp(DirectoryOf(3), FirstIncarnation, Formed, ProtectsMs: protectsMs));
        node.Wait(1000).Tick().Confirmed(2);
        Assert.Equal(node.Now + Ms(leaseMs), node.Raft.LeaseUntil);
        Assert.Equal(node.Now + Ms(tenureMs), node.Raft.TenureUntil(node.Now));
    }

    [Theory]
    [InlineData(1000, 250)]
    [InlineData(2000, 500)]
    [InlineData(2001, 1000)]
    [InlineData(5000, 1000)]
    public void The_heartbeat_interval_shrinks_only_for_a_member_with_a_short_timeout_so_that_the_tenure_has_no_gap(uint protectsMs, int intervalMs)
    {
        ScriptedRaft node = TunedWithPeer(protectsMs);
        for (int beat = 0; beat < 10; beat++)
        {
            Assert.Equal(node.Now + Ms(intervalMs), node.Raft.NextDeadline);
            Assert.NotNull(node.Wait(intervalMs).Tick().Raft.TenureUntil(node.Now));
            node.Confirmed(2);
        }
    }

    [Theory]
    [InlineData(0, 1000)]
    [InlineData(1, 1)]
    public void No_timeout_that_a_peer_reports_makes_the_leader_send_heartbeats_without_a_pause(uint protectsMs, int intervalMs)
    {
        ScriptedRaft node = TunedWithPeer(protectsMs);
        Assert.Equal(node.Now + Ms(intervalMs), node.Raft.NextDeadline);
    }

    [Fact]
    public void A_round_that_was_never_started_has_no_start() => Assert.False(new ConfirmationRounds(4).TryGetStart(0, out _));

    /// <summary>A leader with a heartbeat of 1 s and a timeout of 5 s, just after a heartbeat in its tenure.</summary>
    private static ScriptedRaft TunedWithPeer(uint protectsMs)
    {
        var tuned = new RaftOptions { HeartbeatInterval = Ms(1000), ElectionTimeoutMin = Ms(5000), ElectionTimeoutMax = Ms(10_000) };
        return Leading(new() { AreDirectoriesKnown = true, Options = tuned })
            .ReceiveHandshake(3, new DirectoryStamp(DirectoryOf(3), FirstIncarnation, Formed, ProtectsMs: protectsMs)).Wait(5000).Tick().Confirmed(2);
    }

    private static ScriptedRaft Read(ScriptedRaft node)
    {
        Assert.True(node.Raft.RequestRead(default, TimeSpan.MaxValue, node.Now));
        return node.Pass();
    }

    private static long? TakeReadIndex(ScriptedRaft node) => node.Raft.TryTakeRead(out _, out long index) ? index : null;
}
