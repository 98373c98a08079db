using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Raft.Decisions.ScriptedRaft;

namespace DEngine.Core.Tests.Replication;

/// <summary>
/// Covers how a leader tracks the delivery of its state to one peer. A stalled transfer is renewed, which means that it starts again with a
/// newer state. The peer's pin is the index after which the leader keeps its log for that peer.
/// The stall timeout is 1,000 ms, or 100 ms if urgent. The leader's store has 800 bytes, and it has sent 100 bytes of the state at entry 9.
/// </summary>
public sealed class SnapshotDeliveryTests
{
    private const long CommitIndex = 20;

    private readonly PeerProgress _peer = NewPeer();

    public SnapshotDeliveryTests()
    {
        Pass(0);
        BeginTransfer(atMs: 0, index: 9);
    }

    [Fact]
    public void The_leader_keeps_its_log_for_a_peer_until_the_peer_has_the_state_and_the_entries_after_it()
    {
        Assert.Equal((PeerStage.ReceivingSnapshot, new SyncPin(9, IsAdvancing: true)), (_peer.Stage, _peer.Pin));
        _peer.OnBytesConfirmed(1000, Ms(10));
        Assert.Equal(PeerStage.InstallingSnapshot, _peer.Stage);
        _peer.OnAccepted(12, firstIndex: 10);
        _peer.TrackProgress(isResponding: true, stateBytes: 800, Ms(20));
        _peer.EndCatchUpIfDone(CommitIndex);
        Assert.Equal((PeerStage.CatchingUp, new SyncPin(12, IsAdvancing: true)), (_peer.Stage, _peer.Pin));
        _peer.OnSent(15, 100, Ms(20));
        _peer.OnRejected(15, agreeAt: 12);
        _peer.EndCatchUpIfDone(CommitIndex);
        Assert.Equal((PeerStage.ProbingToCatchUp, new SyncPin(12, IsAdvancing: true)), (_peer.Stage, _peer.Pin));
        _peer.OnAccepted(CommitIndex, firstIndex: 10);
        _peer.EndCatchUpIfDone(CommitIndex);
        Assert.Equal((PeerStage.Replicating, SyncPin.None), (_peer.Stage, _peer.Pin));
    }

    [Fact]
    public void A_silent_peer_holds_up_saves_only_if_it_has_bytes_to_lose_and_only_for_a_while()
    {
        Pass(1, isResponding: false);
        Assert.False(_peer.Pin.IsAdvancing);
        _peer.OnBytesConfirmed(50, Ms(1));
        Pass(1);
        Pass(1001, isResponding: false);
        Assert.True(_peer.Pin.IsAdvancing);
        Pass(1002, isResponding: false);
        Assert.False(_peer.Pin.IsAdvancing);
    }

    [Fact]
    public void A_repair_stalls_if_the_peer_takes_the_same_bytes_again_and_again()
    {
        _peer.Reset(next: 1, Ms(0));
        _peer.BeginRepair(CommitIndex, Ms(0));
        for (int atMs = 0; atMs <= 1200; atMs += 100)
        {
            BeginTransfer(atMs, CommitIndex);
            Pass(atMs);
            _peer.OnBytesConfirmed(1000, Ms(atMs));
            Pass(atMs);
        }

        Assert.True(_peer.Stall.HasExpired);
    }

    [Theory]
    [InlineData(674, 100)]
    [InlineData(675, 1000)]
    [InlineData(900, 1000)]
    public void A_stalled_transfer_is_renewed_sooner_if_the_store_has_lost_an_eighth_of_the_entire_state(long storeBytes, int patienceMs)
    {
        Assert.Equal(0, Pass(patienceMs, storeBytes));
        Assert.Equal(CommitIndex, Pass(patienceMs + 1, storeBytes));
    }

    [Fact]
    public void A_transfer_that_makes_progress_is_kept_even_if_the_store_is_emptied()
    {
        _peer.OnBytesConfirmed(50, Ms(5000));
        Assert.Equal(0, Pass(5000, storeBytes: 0));
    }

    [Fact]
    public void A_transfer_that_waits_for_the_leader_does_not_stall()
    {
        _peer.OnBytesConfirmed(100, Ms(0));
        Pass(0);
        Assert.Equal((0, true), (Pass(5000), _peer.Pin.IsAdvancing));
    }

    [Fact]
    public void A_peer_that_was_silent_resumes_where_it_stopped()
    {
        Pass(5000, isResponding: false);
        Assert.Equal(0, Pass(5001));
    }

    [Fact]
    public void A_slow_peer_gets_twice_the_time_after_each_renewal()
    {
        Pass(1001);
        BeginTransfer(atMs: 2000, CommitIndex);
        Assert.Equal(CommitIndex, Pass(4000, commitIndex: 30));
        Assert.Equal(30, Pass(4001, commitIndex: 30));
    }

    [Fact]
    public void A_peer_does_not_wait_for_ever_for_a_state_that_the_leader_cannot_make()
    {
        Pass(1001);
        Assert.Equal(CommitIndex, Pass(2001));
        Assert.Equal(0, Pass(2002));
    }

    [Fact]
    public void After_a_repair_that_has_stalled_the_peer_gets_entries_for_a_while()
    {
        _peer.Reset(next: 1, Ms(0));
        _peer.BeginRepair(CommitIndex, Ms(0));
        Pass(1001);
        _peer.GiveUpRepair(Ms(1001));
        _peer.BeginRepair(CommitIndex, Ms(2000));
        Assert.Equal(PeerStage.Probing, _peer.Stage);
        _peer.BeginRepair(CommitIndex, Ms(2001));
        Assert.Equal(PeerStage.AwaitingSnapshot, _peer.Stage);
    }

    [Fact]
    public void Renewing_a_prepared_state_waits_only_for_peers_that_share_it_and_renewing_a_snapshot_file_waits_for_any_peer()
    {
        static PeerProgress Receiving(StateOffer offer)
        {
            PeerProgress peer = NewPeer();
            peer.TrackProgress(isResponding: true, stateBytes: 800, Ms(0));
            peer.AwaitSnapshot();
            peer.BeginTransfer(new SnapshotTransfer(new SnapshotId(At(1, 9), 1000, 1)) { Offer = offer });
            return peer;
        }

        EmptyOffer offer = new();
        Assert.True(Receiving(offer).Delivery!.RenewalWaitsFor(Receiving(offer)));
        Assert.False(Receiving(offer).Delivery!.RenewalWaitsFor(Receiving(new EmptyOffer())));
        Assert.True(_peer.Delivery!.RenewalWaitsFor(Receiving(offer)));
    }

    private static PeerProgress NewPeer()
    {
        var peer = new PeerProgress(N2, new RaftOptions { ElectionTimeoutMax = Ms(50) });
        peer.Reset(next: 1, Ms(0));
        return peer;
    }

    private void BeginTransfer(int atMs, long index)
    {
        Pass(atMs);
        var transfer = new SnapshotTransfer(new SnapshotId(At(1, index), 1000, 1));
        _peer.BeginTransfer(transfer);
        transfer.OnAsked(Ms(atMs));
        _peer.OnBytesConfirmed(0, Ms(atMs));
        transfer.OnSent(100);
        transfer.OnRead(100);
    }

    /// <returns>The index that the peer's state has to reach.</returns>
    private long Pass(int atMs, long storeBytes = 800, bool isResponding = true, long commitIndex = CommitIndex)
    {
        _peer.TrackProgress(isResponding, storeBytes, Ms(atMs));
        if (_peer.Delivery is null) _peer.AwaitSnapshot();
        if (_peer.Delivery!.IsRenewalDue)
        {
            _peer.Delivery.Renew(commitIndex);
            _peer.AwaitSnapshot();
        }

        _peer.CheckInvariants(commitIndex);
        return _peer.Delivery.NeededIndex;
    }

    private sealed class EmptyOffer() : StateOffer(At(1, 9))
    {
        public override bool Step() => false;

        public override int Read(NodeId peer, long offset, Span<byte> bytes) => 0;

        public override void Close()
        {
        }
    }
}
