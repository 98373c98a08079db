using DEngine.Core.Recovery;

namespace DEngine.Engine;

/// <summary>An operator's order to accept a loss, as every face gives it.</summary>
/// <param name="GiveUp">Nodes with longer logs that are gone for good.</param>
/// <param name="MayEmptyStore">The order holds even if no data is left.</param>
/// <param name="IsDryRun">The node only says what the order would cost.</param>
internal sealed record LossOrder(IEnumerable<uint>? GiveUp, bool MayEmptyStore = false, bool IsDryRun = false)
{
    public bool Allows(LossCost cost) => !IsDryRun && (MayEmptyStore || !cost.EmptiesStore);
}
