using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Invariants;

/// <summary>Checks that the tenures of two terms never overlap in true time, and that terms increase from one tenure to the next (E5).</summary>
internal sealed class TenureChecker
{
    private long _term;
    private TimeSpan _until;

    public void Observe(SimulatedNode node, TimeSpan now)
    {
        if (node.Node is not { Raft: var raft } || raft.TenureUntil(node.Now) is not { } until) return;
        if (raft.Term < _term || (raft.Term > _term && now < _until))
            throw new ViolationException($"TEN {node.Id} has a tenure in term {raft.Term}; that of term {_term} lasts until {_until.TotalSeconds:F6} s");
        (_term, _until) = (raft.Term, node.Clock.ToTrue(until));
    }
}
