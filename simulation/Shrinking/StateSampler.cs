using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Shrinking.Passes;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Shrinking;

/// <summary>
/// Samples the contents of every disk whenever a leader is elected. A run that begins from such a sample inherits the outcome of everything before it: terms
/// that competed for an index, votes, and logs of different lengths.
/// </summary>
internal sealed class StateSampler : IWorldWatcher
{
    private const int SamplesMax = 12;

    private readonly SortedDictionary<int, SimulatedNode> _nodes = [];
    private readonly Queue<IReadOnlyList<Preset>> _samples = new();
    private long _term;

    /// <summary>The samples, newest first. Each is reduced to the fewest entries and the smallest terms that are equivalent.</summary>
    public IEnumerable<IReadOnlyList<Preset>> Samples => _samples.Reverse().Select(state => new TermRanks(state).Presets);

    /// <summary>Returns the current contents of every disk.</summary>
    public IReadOnlyList<Preset> Now() =>
        [.. _nodes.Values.Select(n => new Preset(n.Position, [.. n.Durable.Log.Select(p => p.Term)], n.Durable.HardState))];

    public void OnNode(TimeSpan now, SimulatedNode node, EventKind happened)
    {
        _nodes[node.Position] = node;
        if (node.Node is not { Raft: { IsLeader: true } raft } || raft.Term <= _term) return;
        _term = raft.Term;
        _samples.Enqueue(Now());
        if (_samples.Count > SamplesMax) _samples.Dequeue();
    }
}
