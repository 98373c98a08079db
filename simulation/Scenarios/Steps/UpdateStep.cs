using DEngine.Protocol.Identity;

namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>
/// From its next startup, the node runs a release that supports the given feature level. A node that has rejected its data as too new is restarted.
/// </summary>
internal sealed record InstallStep(int Node, FeatureLevel Level) : NodeStep(Node);

/// <summary>An operator asks the node to raise the cluster's feature level.</summary>
internal sealed record UpgradeStep(int Node) : NodeStep(Node);
