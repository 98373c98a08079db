using DEngine.Protocol.Identity;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.World.Network;

/// <summary>
/// Simulates what a node learns by dialing its peers: which incarnation (one startup on a data directory) is running at each peer's address. A connection
/// opens some time after both processes have started, if the links between them are open then, and lasts until the peer's process ends. The node keeps
/// the last incarnation that it learned until it dials the address again.
/// </summary>
internal sealed class PeerDials(SimulatedWorld world, RunPlan plan)
{
    private readonly RandomStreams _streams = new(plan.Seed);
    private readonly Connection[,] _connections = new Connection[plan.NodeCount, plan.NodeCount];
    private readonly TimeSpan[] _startedAt = new TimeSpan[plan.NodeCount];

    /// <summary>The time by which every node has dialed every peer, if no node starts in the meantime.</summary>
    public TimeSpan SettledAt => _startedAt.Max() + WaitMax;

    private TimeSpan WaitMax => plan.Network.DelayMax * 2;

    /// <summary>Resets the connections of a process that is starting.</summary>
    public void OnStarted(int position)
    {
        _startedAt[position] = world.Queue.Now;
        for (int peer = 0; peer < plan.NodeCount; peer++) _connections[position, peer] = new Connection(0, Incarnation.NotAsked);
    }

    /// <summary>Returns the incarnation with which a peer responds, or none if it does not respond.</summary>
    public Incarnation IncarnationAt(SimulatedNode node, int peer)
    {
        ref Connection connection = ref _connections[node.Position, peer];
        SimulatedNode other = world.Nodes[peer];
        if (connection.IncarnationNumber == other.IncarnationNumber + 1 || !IsAskedAgain(node, other)) return connection.PeerIncarnation;
        connection = IsOpen(node, other) ? new Connection(other.IncarnationNumber + 1, other.Node!.Raft.Incarnation) : default;
        return connection.PeerIncarnation;
    }

    private bool IsAskedAgain(SimulatedNode node, SimulatedNode peer)
    {
        TimeSpan wait = _streams.Of(Concern.PeerDial, node.Position, (peer.IncarnationNumber * plan.NodeCount) + peer.Position)
            .Between(plan.Network.DelayMin * 2, WaitMax);
        TimeSpan now = world.Queue.Now;
        return now - _startedAt[node.Position] >= wait && now - _startedAt[peer.Position] >= wait;
    }

    private bool IsOpen(SimulatedNode node, SimulatedNode peer) =>
        peer.IsResponsiveAt(world.Queue.Now) && world.Network.IsOpen(node.Position, peer.Position) && world.Network.IsOpen(peer.Position, node.Position)
        && world.Addresses.Reaches(node.Position, peer.Position);

    /// <param name="IncarnationNumber">The one-based number of the peer process that responded, or 0 if there is no connection.</param>
    /// <param name="PeerIncarnation">The incarnation of its data directory that the peer reported.</param>
    private readonly record struct Connection(int IncarnationNumber, Incarnation PeerIncarnation);
}
