namespace DEngine.Bench.Statistics;

/// <summary>One figure of a build beside the same figure of the reference.</summary>
/// <param name="Ratio">The build's figure over the reference's.</param>
/// <param name="SelfRatio">The figure of the reference's second cluster over that of its first.</param>
/// <param name="LowerIsBetter">As for a time.</param>
internal sealed record Comparison(Estimate Ratio, Estimate? SelfRatio, bool LowerIsBetter)
{
    /// <summary>Fewer say too little about the error.</summary>
    public const int RoundsMin = 3;

    /// <summary>The loss that is accepted, as a share of the reference's figure.</summary>
    public double Tolerance { get; init; } = 0.05;

    /// <summary>
    /// How far the ratio may be off. The rounds cannot show that one process is luckier than another for its whole life, so this is at least the difference
    /// between the reference's two clusters. Null if there are too few rounds to say.
    /// </summary>
    public double? Noise => Ratio is { Rounds: >= RoundsMin, Margin: { } margin } ? Math.Max(margin, Math.Abs((SelfRatio?.Value ?? 1) - 1)) : null;

    /// <summary>The loss exceeds the tolerance by more than the noise. Null if the noise is not known.</summary>
    public bool? IsWorse => Noise is { } noise ? (LowerIsBetter ? Ratio.Value - 1 : 1 - Ratio.Value) > Tolerance + noise : null;
}
