using DEngine.Protocol.Identity;

namespace DEngine.Simulation.World.Nodes;

/// <summary>The release that a node runs from one startup to the next.</summary>
/// <param name="Level">The newest feature level that the release supports.</param>
internal sealed record NodeRelease(FeatureLevel Level)
{
    public static NodeRelease New { get; } = new(FeatureLevel.Newest);
}
