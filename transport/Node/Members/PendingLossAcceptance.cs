using DEngine.Core.Recovery;

namespace DEngine.Engine;

/// <summary>An admin request to accept a data loss, in the form that all front ends use.</summary>
/// <param name="GiveUp">The nodes with longer logs that are permanently lost.</param>
/// <param name="MayEmptyStore">Whether to accept the loss even if no data is left.</param>
/// <param name="IsDryRun">Whether the node only reports what would be lost.</param>
internal sealed record PendingLossAcceptance(IEnumerable<uint>? GiveUp, bool MayEmptyStore = false, bool IsDryRun = false)
{
    public bool Allows(LossCost cost) => !IsDryRun && (MayEmptyStore || !cost.EmptiesStore);
}
