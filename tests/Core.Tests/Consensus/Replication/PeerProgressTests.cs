using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using static DEngine.Core.Tests.Raft.Decisions.ScriptedRaft;

namespace DEngine.Core.Tests.Replication;

/// <summary>Covers a leader's record of one peer during probing, pipelining and snapshot transfers.</summary>
public sealed class PeerProgressTests
{
    private static readonly SnapshotId Snapshot = new(At(1, 20), 1000, 1);
    private static readonly PeerRecovery Recovering = new(7, At(1, 10), RecoveryReason.Damaged);

    [Theory]
    [InlineData(ReplicationState.Probe)]
    [InlineData(ReplicationState.Replicate)]
    [InlineData(ReplicationState.Snapshot)]
    internal void A_reset_forgets_everything(ReplicationState state)
    {
        PeerProgress peer = PeerInState(state);
        (peer.ConfirmedRound, peer.CommitSent, peer.AbandonedAt) = (3, 4, Ms(1));
        peer.Reset(31, Ms(5));
        AssertProbes(peer, match: 0, next: 31);
        Assert.Equal((0, 0, Ms(5), true), (peer.ConfirmedRound, peer.CommitSent, peer.LastContact, peer.Counts));
    }

    [Fact]
    public void A_recovery_keeps_what_is_known_of_rounds_and_a_reset_keeps_neither()
    {
        PeerProgress peer = PeerInState(ReplicationState.Replicate);
        peer.ConfirmedRound = 3;
        peer.OnForked(31, round: 4);
        peer.BeginRecovery(Recovering, 32, Ms(5));
        Assert.Equal((3, 4, 32, false), (peer.ConfirmedRound, peer.ForkedInRound, peer.Next, peer.Counts));
        peer.Reset(31, Ms(5));
        Assert.Equal((-1, true), (peer.ForkedInRound, peer.Counts));
    }

    [Theory]
    [InlineData(ReplicationState.Probe)]
    [InlineData(ReplicationState.Replicate)]
    internal void A_new_incarnation_is_probed_from_the_end_of_the_log(ReplicationState state)
    {
        PeerProgress peer = PeerInState(state);
        peer.CommitSent = 4;
        peer.BeginLife(31);
        AssertProbes(peer, match: 0, next: 31);
        Assert.Equal(0, peer.CommitSent);
    }

    [Fact]
    public void A_new_incarnation_continues_its_snapshot_transfer()
    {
        PeerProgress peer = PeerInState(ReplicationState.Snapshot);
        peer.BeginLife(31);
        Assert.Equal((ReplicationState.Snapshot, 0, 11), (peer.State, peer.Match, peer.Next));
    }

    [Theory]
    [InlineData(ReplicationState.Replicate)]
    [InlineData(ReplicationState.Snapshot)]
    internal void A_replaced_peer_holds_nothing_and_counts_again_when_it_is_identified(ReplicationState state)
    {
        PeerProgress peer = PeerInState(state);
        peer.BecomeReplaced(31, round: 4);
        AssertProbes(peer, match: 0, 31);
        Assert.Equal((4, 4, false), (peer.ReplacedInRound, peer.ForkedInRound, peer.Counts));
        peer.Identify(DirectoryOf(2));
        peer.Identify(NodeIdentity.None);
        Assert.Equal((DirectoryOf(2), true), (peer.Identity, peer.Counts));
    }

    [Theory]
    [InlineData(4, false)]
    [InlineData(5, true)]
    [InlineData(-5, true)]
    public void After_a_fork_only_acknowledgements_of_later_rounds_are_trusted(long round, bool isBelieved)
    {
        PeerProgress peer = PeerInState(ReplicationState.Replicate);
        peer.OnForked(31, round: 4);
        Assert.Equal(isBelieved, peer.Believes(new AppendAccepted(1, At(1, 10), round)));
    }

    [Theory]
    [InlineData(7, 9, true, false)]
    [InlineData(6, 10, false, false)]
    [InlineData(0, 9, false, false)]
    [InlineData(0, 10, true, true)]
    public void A_recovering_peer_is_trusted_in_that_recovery_or_when_it_has_reached_the_target(ulong recovery, long match, bool isBelieved, bool counts)
    {
        PeerProgress peer = PeerInState(ReplicationState.Replicate);
        peer.BeginRecovery(Recovering, 11, Ms(5));
        Assert.Equal((isBelieved, counts), (peer.Believes(new AppendAccepted(1, At(1, match), 0, recovery)), peer.Counts));
    }

    [Fact]
    public void A_probe_is_repeated_while_it_asks_for_the_same_position()
    {
        PeerProgress peer = PeerInState(ReplicationState.Probe);
        Assert.True(peer.IsProbeRepeated);
        Assert.True(peer.OnRejected(10, agreeAt: 4));
        Assert.False(peer.IsProbeRepeated);
        peer.OnSent(4, 0, Ms(1));
        peer.OnAccepted(4, firstIndex: 1);
        Assert.False(peer.IsProbeRepeated);
    }

    [Theory]
    [InlineData(99, false)]
    [InlineData(100, true)]
    public void A_probe_may_be_sent_again_after_its_timeout(int ms, bool mayBeSent)
    {
        PeerProgress peer = PeerInState(ReplicationState.Probe);
        peer.RetryProbe(Ms(1 + ms), Ms(100));
        Assert.Equal(mayBeSent, peer.ProbeSentAt is null);
    }

    [Fact]
    public void Pipelining_begins_after_the_index_that_a_probe_has_matched()
    {
        PeerProgress peer = PeerInState(ReplicationState.Probe);
        peer.OnAccepted(4, firstIndex: 1);
        Assert.Equal((ReplicationState.Replicate, 4, 5), (peer.State, peer.Match, peer.Next));
    }

    [Theory]
    [InlineData(19, ReplicationState.Snapshot)]
    [InlineData(20, ReplicationState.Replicate)]
    internal void A_transfer_ends_when_the_log_can_continue_from_the_acknowledged_index(long match, ReplicationState state)
    {
        PeerProgress peer = PeerInState(ReplicationState.Snapshot);
        Assert.Equal(0, peer.Inflight.Count);
        peer.OnAccepted(match, firstIndex: 21);
        Assert.Equal(state, peer.State);
    }

    [Fact]
    public void An_acknowledgement_that_cannot_be_compared_moves_a_probe_back_and_otherwise_only_frees_the_window()
    {
        PeerProgress probed = PeerInState(ReplicationState.Probe);
        probed.OnClaim(4);
        AssertProbes(probed, match: 0, next: 5);
        PeerProgress pipelined = PeerInState(ReplicationState.Replicate);
        pipelined.OnClaim(8);
        Assert.Equal((5, 11, 1), (pipelined.Match, pipelined.Next, pipelined.Inflight.Count));
    }

    [Theory]
    [InlineData(8, 6, 7)]
    [InlineData(8, 8, 8)]
    [InlineData(8, 2, 6)]
    public void A_rejection_ends_pipelining_and_probes_between_the_match_and_the_rejected_position(long rejected, long agreeAt, long next)
    {
        PeerProgress peer = PeerInState(ReplicationState.Replicate);
        Assert.True(peer.OnRejected(rejected, agreeAt));
        AssertProbes(peer, match: 5, next);
    }

    [Theory]
    [InlineData(ReplicationState.Probe, 9)]
    [InlineData(ReplicationState.Replicate, 5)]
    [InlineData(ReplicationState.Snapshot, 10)]
    internal void A_late_rejection_is_ignored(ReplicationState state, long rejected) => Assert.False(PeerInState(state).OnRejected(rejected, 0));

    [Fact]
    public void A_new_peer_counts_from_the_next_round_and_takes_its_attributes_from_the_membership()
    {
        var tracker = new ProgressTracker(N1, new RaftOptions());
        tracker.Update(MembersOf("1 2 w3", areNamed: true), 1, 1, round: 4, keepsDeparted: true, Ms(1));
        PeerProgress peer = tracker.Find(N3)!;
        Assert.Equal((5, DirectoryOf(3), true), (peer.FirstRound, peer.Identity, peer.IsWitness));
        peer.BecomeReplaced(2, 4);
        tracker.Update(MembersOf("1 2 w3 (4)", areNamed: true), 2, 2, round: 4, keepsDeparted: true, Ms(1));
        Assert.True(peer.IsReplaced);
    }

    /// <summary>Next is 11. Either a probe is in flight, or 5 is matched and two messages are in flight, or a snapshot has replaced them.</summary>
    private static PeerProgress PeerInState(ReplicationState state)
    {
        var peer = new PeerProgress(N2, new RaftOptions());
        peer.Reset(state == ReplicationState.Probe ? 11 : 6, TimeSpan.Zero);
        peer.OnSent(peer.Next - 1, 0, Ms(1));
        if (state == ReplicationState.Probe) return peer;
        peer.OnAccepted(5, firstIndex: 1);
        peer.OnSent(8, 100, Ms(1));
        peer.OnSent(10, 100, Ms(1));
        if (state == ReplicationState.Snapshot) peer.BeginTransfer(Snapshot);
        return peer;
    }

    private static void AssertProbes(PeerProgress peer, long match, long next)
    {
        Assert.Equal((ReplicationState.Probe, match, next, 0, 0), (peer.State, peer.Match, peer.Next, peer.Inflight.Count, peer.Inflight.Bytes));
        Assert.Null(peer.ProbeSentAt);
        Assert.Null(peer.Transfer);
    }
}
