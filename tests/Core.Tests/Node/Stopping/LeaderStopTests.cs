using DEngine.Core.Stopping;
using DEngine.Core.Tests.AdminRequests;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Members.Scripted.Roster;

namespace DEngine.Core.Tests.Stopping;

/// <summary>A leader that stops hands over, and waits for its successor as long as that is useful.</summary>
public sealed class LeaderStopTests
{
    private readonly AddressedCluster _cluster = new(3);
    private readonly View _view = new();
    private readonly StopSequence _stop;

    public LeaderStopTests() => _stop = new StopSequence(_cluster[1].Node, new StopLimits(Drain: Ms(100), HandOver: Ms(300), Disk: Ms(500)), _view);

    [Fact]
    public void A_leader_hands_over_to_a_connected_voter_and_stops_when_that_voter_leads()
    {
        _view.Connected.Remove(N2);
        Assert.False(_stop.Step(_cluster.Now));
        _cluster.Run(seconds: 0.05);
        Assert.True(_stop.Step(_cluster.Now));
        Assert.Equal(N3, _cluster[1].Raft.Leader);
    }

    [Fact]
    public void A_leader_that_has_been_deposed_stays_for_its_vote_until_the_limit()
    {
        _stop.Step(_cluster.Now);
        _cluster.Deliver(2, 1, new StaleTerm(_cluster[1].Raft.Term + 1));
        _cluster[1].Pump();
        Assert.False(_cluster[1].Raft.IsLeader);
        Assert.False(_stop.Step(_cluster.Now + Ms(299)));
        Assert.True(_stop.Step(_cluster.Now + Ms(300)));
    }

    [Fact]
    public void A_successor_that_disconnects_is_not_waited_for()
    {
        Assert.False(_stop.Step(_cluster.Now));
        _view.Connected.Remove(_cluster[1].Raft.TransferTarget);
        Assert.True(_stop.Step(_cluster.Now));
    }

    [Fact]
    public void A_leader_without_a_connected_voter_stops_without_a_transfer()
    {
        _view.Connected.Clear();
        Assert.True(_stop.Step(_cluster.Now));
        Assert.Equal(NodeId.None, _cluster[1].Raft.TransferTarget);
    }

    [Fact]
    public void A_stop_does_not_wait_for_a_transfer_that_it_has_not_begun()
    {
        Assert.True(_cluster[1].Node.TransferLeadership(N2, _cluster.Now));
        Assert.True(_stop.Step(_cluster.Now));
    }

    [Fact]
    public void The_node_accepts_commands_while_it_drains_and_none_afterwards()
    {
        _view.Connected.Clear();
        _view.IsIdle = false;
        _stop.Step(_cluster.Now);
        long last = _cluster[1].Raft.Log.LastIndex;
        _cluster[1].Node.SubmitCommand(1, EntryKind.Noop, default, _cluster.Now);
        _view.IsIdle = true;
        _stop.Step(_cluster.Now);
        _cluster[1].Node.SubmitCommand(2, EntryKind.Noop, default, _cluster.Now);
        _cluster[1].Pump();
        Assert.Equal([CommandStatus.NoLeader], _cluster[1].Commands);
        Assert.Equal(last + 1, _cluster[1].Raft.Log.LastIndex);
    }

    private sealed class View : IStopView
    {
        public bool IsIdle { get; set; } = true;

        public HashSet<NodeId> Connected { get; } = [N2, N3];

        public bool IsConnected(NodeId peer) => Connected.Contains(peer);
    }
}
