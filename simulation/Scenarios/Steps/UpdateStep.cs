using DEngine.Protocol.Identity;

namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>From its next start on the node runs a program that knows this feature level. A node that has refused its data as too new starts again.</summary>
internal sealed record InstallStep(int Node, FeatureLevel Level) : NodeStep(Node);

/// <summary>An operator asks the node to raise the cluster's feature level.</summary>
internal sealed record UpgradeStep(int Node) : NodeStep(Node);
