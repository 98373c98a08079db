using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// Checks divergence detection (S2). A node that has applied something incorrectly must stop, and no other node may stop or report a digest mismatch without
/// cause. Unlike the nodes, this checker knows which node is wrong.
/// </summary>
internal sealed class DivergenceChecker(SimulatedWorld cluster, int nodeCount)
{
    private readonly bool[] _wasWrong = new bool[nodeCount];
    private bool _willDiverge;

    public int WrongCount => _wasWrong.Count(wasWrong => wasWrong);

    public bool WasWrong(SimulatedNode node) => _wasWrong[node.Position];

    /// <summary>Records that a command is going to have a different effect on some node.</summary>
    public void OnDiverging() => _willDiverge = true;

    /// <summary>Checks a node after it has processed an event.</summary>
    public void Observe(SimulatedNode node)
    {
        if (_willDiverge && node.HasDiverged) _wasWrong[node.Position] = true;
        if (node.Node is { DoubtIndex: > 0 } running && running.Gate.Admits(Protocol.Messages.ReadConsistency.Eventual, node.Now))
            throw new ViolationException(
                $"DIG {node.Id} shows its state to callers' threads although it differs from another node at entry {running.DoubtIndex}");
    }

    /// <summary>Called when a node finds that its digest differs from another node's. The node serves nothing until the mismatch is resolved.</summary>
    public void OnDigestMismatch(SimulatedNode node)
    {
        if (!_willDiverge) throw new ViolationException($"DIG {node.Id} has an unresolved digest mismatch although nothing has gone wrong anywhere");
    }

    /// <summary>Checks that a node that returns part of its state to a client has no unresolved digest mismatch.</summary>
    public static void OnServed(SimulatedNode node, Core.Nodes.Node running)
    {
        if (running.DoubtIndex > 0)
            throw new ViolationException(
                $"DIG {node.Id} serves although it differs from another node at entry {running.DoubtIndex}, and no majority has decided");
    }

    /// <summary>
    /// Returns true if the node is a diverged learner in a cluster with a single voter. It has no other node to ask, and no process exits on the claim of a
    /// single peer (M2), so it keeps running and serves nothing.
    /// </summary>
    public static bool HasUnresolvableMismatch(SimulatedNode node) =>
        node is { HasDiverged: true, Node: { DoubtIndex: > 0, Raft.Membership.Voters: [var only] } } && only != node.Id;

    /// <summary>Checks a node that stops because it considers its state incorrect.</summary>
    public void OnStopped(SimulatedNode node, string reason)
    {
        _wasWrong[node.Position] |= node.HasDiverged;
        if (!node.HasDiverged && !cluster.Exemptions.DivergedStates.ExemptsStop(node))
            throw new ViolationException($"DIG {node.Id} stops although its state is correct: {reason}");
    }

    /// <summary>
    /// Checks that no divergence remains at the end of a run. By then, all nodes have long since applied everything, and digests have been due for comparison
    /// several times. A removed node is no longer compared.
    /// </summary>
    public void CheckEnd(SimulatedWorld world)
    {
        if (!world.CanCompareDigests) return;
        foreach (SimulatedNode node in world.Nodes)
        {
            if (!world.TakesPart(node) || node.Node is not { } running || HasUnresolvableMismatch(node)) continue;
            if ((node.HasDiverged || running.DoubtIndex > 0) && cluster.Exemptions.DivergedStates.ExemptsUndecided()) continue;
            if (node.HasDiverged) throw new ViolationException($"DIG {node.Id} continues with a diverged state, at entry {running.AppliedIndex}");
            if (running.DoubtIndex > 0)
                throw new ViolationException(
                    $"DIG {node.Id} still has an unresolved digest mismatch at entry {running.DoubtIndex} although a majority is correct");
        }
    }
}
