using DEngine.Core.Memory;
using DEngine.Core.Pacing;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Core.Writes;

/// <summary>
/// The resources that a write uses, in addition to its own bytes, from its proposal until its entry is applied or lost. The default value is no cost.
/// </summary>
/// <param name="Growth">The memory that it may add to the store: see <see cref="StoreGrowth"/>.</param>
/// <param name="DeletionBytes">The memory that its deletions take: see <see cref="DeletionCost"/>.</param>
/// <param name="Machine">The state machine whose time it takes.</param>
/// <param name="Values">The values that a node without peers keeps in memory for it.</param>
/// <param name="Commands">The number of commands that the state machine applies for it.</param>
internal readonly record struct WriteCost(
    StoreSize Growth = default, long DeletionBytes = 0, MachineCost? Machine = null, HeldValues? Values = null, int Commands = 0)
{
    public static WriteCost operator +(in WriteCost left, in WriteCost right) => new(
        left.Growth + right.Growth, left.DeletionBytes + right.DeletionBytes, left.Machine ?? right.Machine, left.Values ?? right.Values,
        left.Commands + right.Commands);
}
