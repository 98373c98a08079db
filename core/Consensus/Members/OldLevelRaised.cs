using DEngine.Core.Output;
using DEngine.Protocol.Identity;

namespace DEngine.Core.Members;

/// <summary>Reports that this leader has appended the entry that raises the feature level to <see cref="FeatureLevel.OldestServed"/>.</summary>
/// <param name="From">The level of the older release's data.</param>
internal sealed record OldLevelRaised(FeatureLevel From) : NodeEvent;
