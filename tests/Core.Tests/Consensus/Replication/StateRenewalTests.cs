using DEngine.Core.Replication;
using DEngine.Protocol.Log;
using static DEngine.Core.Tests.Raft.Decisions.ScriptedRaft;

namespace DEngine.Core.Tests.Replication;

/// <summary>When a leader replaces a stalled transfer. The store has 800 bytes when the transfer begins.</summary>
public sealed class StateRenewalTests
{
    private const long CommitIndex = 20;

    private static readonly TimeSpan PatienceIfShrunk = Ms(100), Patience = Ms(1000);

    private readonly StateRenewal _renewal = new();
    private SnapshotTransfer? _transfer;

    public StateRenewalTests() => BeginTransfer(atMs: 0);

    [Theory]
    [InlineData(674, 100)]
    [InlineData(675, 1000)]
    [InlineData(900, 1000)]
    public void A_stalled_transfer_is_renewed_sooner_if_the_store_has_lost_an_eighth_of_the_whole_state(long storeBytes, int patienceMs)
    {
        Assert.Equal(0, Pass(patienceMs, storeBytes));
        Assert.Equal(CommitIndex, Pass(patienceMs + 1, storeBytes));
    }

    [Fact]
    public void A_transfer_that_makes_progress_is_kept_even_if_the_store_is_emptied()
    {
        _transfer!.OnProgress(50, Ms(5000));
        Assert.Equal(0, Pass(5000, storeBytes: 0));
    }

    [Fact]
    public void A_transfer_that_waits_for_the_leader_does_not_stall()
    {
        _transfer!.OnProgress(100, Ms(0));
        Pass(0);
        Assert.Equal(0, Pass(5000));
    }

    [Fact]
    public void A_peer_that_was_silent_goes_on_where_it_stopped()
    {
        Pass(5000, isAnswering: false);
        Assert.Equal(0, Pass(5001));
    }

    [Fact]
    public void A_slow_peer_gets_twice_the_time_after_each_renewal()
    {
        Pass(1001);
        BeginTransfer(atMs: 2000);
        Assert.Equal(CommitIndex, Pass(4000, commitIndex: 30));
        Assert.Equal(30, Pass(4001, commitIndex: 30));
    }

    [Fact]
    public void A_peer_does_not_wait_for_ever_for_a_state_that_the_leader_cannot_make()
    {
        Pass(1001);
        _transfer = null;
        Assert.Equal(CommitIndex, Pass(2001));
        Assert.Equal(0, Pass(2002));
    }

    private void BeginTransfer(int atMs)
    {
        _transfer = new SnapshotTransfer(new SnapshotId(At(1, 9), 1000, 1));
        _transfer.OnAsked(Ms(atMs));
        Pass(atMs);
        _transfer.OnProgress(0, Ms(atMs));
        _transfer.OnSent(100);
        _transfer.OnRead(100);
    }

    /// <returns>The index that the peer's state has to reach.</returns>
    private long Pass(int atMs, long storeBytes = 800, bool isAnswering = true, long commitIndex = CommitIndex)
    {
        _renewal.Watch(_transfer, isAnswering, storeBytes, Patience, Ms(atMs));
        if (_renewal.HasStalledSince(Ms(atMs) - _renewal.StallMax(storeBytes, PatienceIfShrunk, Patience))) _renewal.Renew(commitIndex, storeBytes, Ms(atMs));
        return _renewal.Index;
    }
}
