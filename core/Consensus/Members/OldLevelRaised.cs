using DEngine.Core.Output;
using DEngine.Protocol.Identity;

namespace DEngine.Core.Members;

/// <summary>Reports that this leader appends the entry that raises the feature level to <see cref="FeatureLevel.OldestServed"/>.</summary>
/// <param name="From">The level of the older release's data.</param>
/// <param name="LastOldIndex">The index of the last entry that has that level.</param>
internal sealed record OldLevelRaised(FeatureLevel From, long LastOldIndex) : NodeEvent;
