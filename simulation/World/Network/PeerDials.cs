using DEngine.Protocol.Identity;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Drawing;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.World.Network;

/// <summary>
/// In which life each peer answers at its address, as far as a node's connection to it tells. That is opened some time after both processes have begun, if the
/// way between them is free then, and stands until the process at the other end is gone. What has answered counts until the address has been asked again.
/// </summary>
internal sealed class PeerDials(SimulatedWorld world, RunPlan plan)
{
    private readonly Draws _draws = new(plan.Seed);
    private readonly Connection[,] _connections = new Connection[plan.NodeCount, plan.NodeCount];
    private readonly TimeSpan[] _startedAt = new TimeSpan[plan.NodeCount];

    /// <summary>From then on every node has asked every peer, if none is started meanwhile.</summary>
    public TimeSpan SettledAt => _startedAt.Max() + WaitMax;

    private TimeSpan WaitMax => plan.Network.DelayMax * 2;

    /// <summary>A process begins: it has no connections.</summary>
    public void OnStarted(int position)
    {
        _startedAt[position] = world.Queue.Now;
        for (int peer = 0; peer < plan.NodeCount; peer++) _connections[position, peer] = new Connection(0, Incarnation.NotAsked);
    }

    /// <summary>The life in which a peer answers; none: it does not.</summary>
    public Incarnation LifeAt(SimulatedNode node, int peer)
    {
        ref Connection connection = ref _connections[node.Position, peer];
        SimulatedNode other = world.Nodes[peer];
        if (connection.Life == other.Life + 1 || !IsAskedAgain(node, other)) return connection.Answer;
        connection = IsOpen(node, other) ? new Connection(other.Life + 1, other.Node!.Raft.Incarnation) : default;
        return connection.Answer;
    }

    private bool IsAskedAgain(SimulatedNode node, SimulatedNode peer)
    {
        TimeSpan wait = _draws.Of(Concern.PeerDial, node.Position, (peer.Life * plan.NodeCount) + peer.Position)
            .Between(plan.Network.DelayMin * 2, WaitMax);
        TimeSpan now = world.Queue.Now;
        return now - _startedAt[node.Position] >= wait && now - _startedAt[peer.Position] >= wait;
    }

    private bool IsOpen(SimulatedNode node, SimulatedNode peer) =>
        peer.ShowsLife(world.Queue.Now) && world.Network.IsOpen(node.Position, peer.Position) && world.Network.IsOpen(peer.Position, node.Position)
        && world.Addresses.Reaches(node.Position, peer.Position);

    /// <param name="Life">Of the process that has answered, from 1; 0: there is no connection.</param>
    /// <param name="Answer">What it said of its directory.</param>
    private readonly record struct Connection(int Life, Incarnation Answer);
}
