using DEngine.Core.Leaders;
using DEngine.Core.Tests.Members.Scripted;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Members.Scripted.Roster;

namespace DEngine.Core.Tests.Leaders;

/// <summary>A leader prefers a healthy successor, and has one as long as any voter is eligible (E8). n1 leads, and n2 wins a tie.</summary>
public sealed class SuccessorPolicyTests
{
    private readonly ScriptedRaft _n1 = new ScriptedRaft("1 2 3").Lead();
    private readonly Dictionary<NodeId, PeerHealth> _health = [];

    public SuccessorPolicyTests()
    {
        _n1.Raft.HealthOfPeer = peer => _health.GetValueOrDefault(peer);
        _n1.Acknowledge(2, 3);
    }

    [Theory]
    [InlineData("healthy", "healthy", 2)]
    [InlineData("one halt", "healthy", 3)]
    [InlineData("two halts", "one halt", 3)]
    [InlineData("full", "two halts", 3)]
    [InlineData("disconnected", "full", 3)]
    [InlineData("disconnected", "disconnected", 2)]
    public void The_healthier_voter_is_chosen_and_an_unhealthy_one_is_better_than_none(string n2, string n3, uint successor)
    {
        (_health[N2], _health[N3]) = (HealthOf(n2), HealthOf(n3));
        Assert.True(_n1.Raft.TransferLeadership(NodeId.None, _n1.Now));
        Assert.Equal(new NodeId(successor), _n1.Raft.TransferTarget);
    }

    [Fact]
    public void A_named_voter_is_the_target_whatever_its_health()
    {
        _health[N2] = HealthOf("one halt");
        Assert.True(_n1.Raft.TransferLeadership(N2, _n1.Now));
        Assert.Equal(N2, _n1.Raft.TransferTarget);
    }

    [Fact]
    public void A_healthy_voter_may_lack_recent_entries_but_not_old_ones()
    {
        _health[N2] = HealthOf("one halt");
        _n1.Propose();
        _n1.Acknowledge(2);
        Assert.Equal(N3, _n1.Raft.FindSuccessor());
        RunHeartbeatsFor(ScriptedRaft.Options.ElectionTimeoutMin, 2, 3);
        Assert.Equal(N2, _n1.Raft.FindSuccessor());
    }

    [Fact]
    public void A_silent_voter_does_not_count_as_healthy()
    {
        _health[N2] = HealthOf("full");
        RunHeartbeatsFor(ScriptedRaft.Options.ElectionTimeoutMin, 2);
        Assert.Equal(N2, _n1.Raft.FindSuccessor());
    }

    [Fact]
    public void After_a_transfer_has_timed_out_another_voter_is_tried_for_a_while()
    {
        _health[N2] = HealthOf("one halt");
        Assert.True(_n1.Raft.TransferLeadership(NodeId.None, _n1.Now));
        RunHeartbeatsFor(ScriptedRaft.Options.ElectionTimeoutMax, 2, 3);
        Assert.Equal(N2, _n1.Raft.FindSuccessor());
        RunHeartbeatsFor(ScriptedRaft.Options.ElectionTimeoutMax * 2, 2, 3);
        Assert.Equal(N3, _n1.Raft.FindSuccessor());
    }

    private static PeerHealth HealthOf(string text) =>
        new(IsDisconnected: text == "disconnected", IsDiskFull: text == "full", UnavailableMachines: text == "one halt" ? 1 : text == "two halts" ? 2 : 0);

    private void RunHeartbeatsFor(TimeSpan time, params uint[] responding)
    {
        for (TimeSpan end = _n1.Now + time; _n1.Now < end;) _n1.RunHeartbeat(responding);
    }
}
