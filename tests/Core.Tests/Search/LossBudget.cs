using System.Numerics;

namespace DEngine.Core.Tests.Search;

/// <summary>Keeps wipes and lost tails to a minority of every set of voters that the run has had. Raft promises nothing beyond that. A set has a bit for each node.</summary>
internal sealed class LossBudget(int founders)
{
    private readonly List<int> _voterSets = [founders];
    private int _wiped;

    /// <param name="node">From 0.</param>
    /// <param name="recovering">The nodes that have not got their lost tails back yet.</param>
    public bool MayHit(int node, int recovering) => _voterSets.TrueForAll(voters => Bears(voters, recovering | (1 << node)));

    public bool Bears(int voters, int recovering) => BitOperations.PopCount((uint)(voters & (_wiped | recovering))) * 2 < BitOperations.PopCount((uint)voters);

    public void OnWiped(int node) => _wiped |= 1 << node;

    public void OnVoters(int voters) => _voterSets.Add(voters);
}
