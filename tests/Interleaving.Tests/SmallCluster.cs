using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Interleaving.Tests;

/// <summary>Three nodes whose disks and network are never late, with a leader that holds a lease.</summary>
internal sealed class SmallCluster
{
    private static readonly NodeId[] Ids = [new(1), new(2), new(3)];
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(25);

    private readonly ClusterNode[] _nodes;

    public SmallCluster()
    {
        _nodes = [.. Ids.Select(id => new ClusterNode(id, Ids))];
        for (int i = 0; i < 1000 && !Array.Exists(_nodes, node => node.Node.Gate.Admits(ReadConsistency.Lease, node.Now)); i++) Settle();
        Leader = _nodes.Single(node => node.Node.Raft.IsLeader);
    }

    public ClusterNode Leader { get; }

    /// <summary>Advances the clocks a little, and runs the nodes until everything sent has arrived.</summary>
    public void Settle()
    {
        foreach (ClusterNode node in _nodes) node.Now += Pause;
        for (int round = 0; round < 6; round++)
        {
            foreach (ClusterNode node in _nodes) node.Pass();
            foreach (ClusterNode from in _nodes)
            {
                foreach (ClusterNode to in _nodes) DeliverFrames(from, to);
            }
        }
    }

    /// <summary>Replicates the leader's proposals to one follower, and delivers that follower's acknowledgment to the leader.</summary>
    public void Acknowledge()
    {
        ClusterNode follower = _nodes.First(node => node != Leader);
        Leader.Pass();
        DeliverFrames(Leader, follower);
        follower.Pass();
        DeliverFrames(follower, Leader);
    }

    private static void DeliverFrames(ClusterNode from, ClusterNode to)
    {
        for (int i = from.Sent.Count; i > 0; i--)
        {
            (NodeId target, byte[] frame) = from.Sent.Dequeue();
            if (target == to.Node.Id) to.Node.Deliver(from.Node.Id, default, frame, to.Now);
            else from.Sent.Enqueue((target, frame));
        }
    }
}
