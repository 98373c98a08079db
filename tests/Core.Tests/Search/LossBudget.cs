using System.Numerics;

namespace DEngine.Core.Tests.Search;

/// <summary>
/// Limits the data loss in a run of the random Raft search. Wiped disks and lost log tails may affect only a minority of every voter set that
/// the run has had, because Raft guarantees nothing beyond that. A set of nodes is an integer with one bit per node.
/// </summary>
internal sealed class LossBudget(int founders)
{
    private readonly List<int> _voterSets = [founders];
    private int _wiped;

    /// <param name="node">The zero-based node index.</param>
    /// <param name="recovering">The nodes that have not recovered their lost tails yet.</param>
    public bool MayLoseData(int node, int recovering) => _voterSets.TrueForAll(voters => KeepsMajority(voters, recovering | (1 << node)));

    public bool KeepsMajority(int voters, int recovering) =>
        BitOperations.PopCount((uint)(voters & (_wiped | recovering))) * 2 < BitOperations.PopCount((uint)voters);

    public void OnWiped(int node) => _wiped |= 1 << node;

    public void OnVoters(int voters) => _voterSets.Add(voters);
}
