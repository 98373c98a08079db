using DEngine.Protocol.Identity;

namespace DEngine.Simulation.World.Nodes;

/// <summary>The program that a node runs from one start to the next.</summary>
/// <param name="Level">The newest feature level that it knows.</param>
internal sealed record NodeProgram(FeatureLevel Level)
{
    public static NodeProgram New { get; } = new(FeatureLevel.Newest);
}
