using DEngine.Protocol.Identity;

namespace DEngine.Simulation.World.Nodes;

/// <summary>The release that a node runs from one startup to the next.</summary>
/// <param name="Level">The newest feature level that the release supports.</param>
internal sealed record NodeProgram(FeatureLevel Level)
{
    public static NodeProgram New { get; } = new(FeatureLevel.Newest);
}
