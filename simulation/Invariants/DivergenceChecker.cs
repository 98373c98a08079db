using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// Judges the comparison of states (S2): a node that has applied something wrong stops, and no other node ever does, nor doubts itself. Knows which node is
/// wrong, as no node can.
/// </summary>
internal sealed class DivergenceChecker(SimulatedWorld cluster, int nodeCount)
{
    private readonly bool[] _wasWrong = new bool[nodeCount];
    private bool _isToGoWrong;

    public int WrongCount => _wasWrong.Count(wasWrong => wasWrong);

    public bool WasWrong(SimulatedNode node) => _wasWrong[node.Position];

    /// <summary>A command is to have another effect somewhere.</summary>
    public void OnGoingWrong() => _isToGoWrong = true;

    /// <summary>A node has taken in an event.</summary>
    public void Look(SimulatedNode node)
    {
        if (_isToGoWrong && node.HasGoneWrong) _wasWrong[node.Position] = true;
        if (node.Node is { DoubtIndex: > 0 } running && running.Gate.Admits(Protocol.Messages.ReadConsistency.Eventual, node.Now))
            throw new ViolationException($"DIG {node.Id} shows its state to callers' threads although it differs from another node at entry {running.DoubtIndex}");
    }

    /// <summary>A node has found that it differs from another, and serves nothing until it knows more.</summary>
    public void OnDoubt(SimulatedNode node)
    {
        if (!_isToGoWrong) throw new ViolationException($"DIG {node.Id} doubts its state although nothing has gone wrong anywhere");
    }

    /// <summary>A node gives a client something of its state.</summary>
    public static void OnServed(SimulatedNode node, Core.Nodes.Node running)
    {
        if (running.DoubtIndex > 0) throw new ViolationException($"DIG {node.Id} serves although it differs from another node at entry {running.DoubtIndex}, and no majority has decided");
    }

    /// <summary>Beside one voter a wrong learner has no other node to ask, and no process ends on one peer's word (M2): it serves nothing, and stays.</summary>
    public static bool StaysInDoubt(SimulatedNode node) =>
        node is { HasGoneWrong: true, Node: { DoubtIndex: > 0, Raft.Membership.Voters: [var only] } } && only != node.Id;

    /// <summary>A node stops because its state is wrong.</summary>
    public void OnStopped(SimulatedNode node, string reason)
    {
        _wasWrong[node.Position] |= node.HasGoneWrong;
        if (!node.HasGoneWrong && !cluster.Excuses.WrongStates.ExcusesStop(node))
            throw new ViolationException($"DIG {node.Id} stops although its state is right: {reason}");
    }

    /// <summary>
    /// All nodes have long applied everything, and the comparison has been due several times. A removed node is not compared any more.
    /// </summary>
    public void JudgeEnd(SimulatedWorld world)
    {
        if (!world.CanCompareDigests) return;
        foreach (SimulatedNode node in world.Nodes)
        {
            if (!world.TakesPart(node) || node.Node is not { } running || StaysInDoubt(node)) continue;
            if ((node.HasGoneWrong || running.DoubtIndex > 0) && cluster.Excuses.WrongStates.ExcusesUndecided()) continue;
            if (node.HasGoneWrong) throw new ViolationException($"DIG {node.Id} goes on with a state that is wrong, at entry {running.AppliedIndex}");
            if (running.DoubtIndex > 0) throw new ViolationException($"DIG {node.Id} still doubts its state at entry {running.DoubtIndex} although a majority is right");
        }
    }
}
