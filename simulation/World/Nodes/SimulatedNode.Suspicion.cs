using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.World.Nodes;

internal sealed partial class SimulatedNode
{
    /// <summary>Ends the connection from a peer, whether or not that peer is running.</summary>
    public void Suspect(NodeId peer)
    {
        _behavior!.Begin(Now);
        Running.Suspect(peer, Now);
        OnInput();
    }

    /// <summary>A machine that keeps its power resets the connections of a process that has ended. The reset arrives after the last frames.</summary>
    private void ResetPeerConnections()
    {
        foreach (SimulatedNode peer in _world.Nodes)
        {
            if (peer == this || peer.Node is null || !_world.Network.IsOpen(Position, peer.Position)) continue;
            _world.Queue.After(_plan.Network.DelayMax, new SimulationEvent(EventKind.PeerResets, peer.Position, peer.IncarnationNumber, From: Position));
        }
    }
}
