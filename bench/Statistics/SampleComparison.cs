namespace DEngine.Bench.Statistics;

/// <summary>One figure of a build, compared with the same figure of the reference.</summary>
/// <param name="Ratio">The build's figure divided by the reference's.</param>
/// <param name="SelfRatio">The figure of the reference's second cluster divided by that of its first.</param>
/// <param name="LowerIsBetter">Whether a lower figure is better, as it is for a time.</param>
internal sealed record SampleComparison(Estimate Ratio, Estimate? SelfRatio, bool LowerIsBetter)
{
    /// <summary>The minimum number of rounds. Fewer rounds say too little about the error.</summary>
    public const int RoundsMin = 3;

    /// <summary>The loss that is accepted, as a share of the reference's figure.</summary>
    public double Tolerance { get; init; } = 0.05;

    /// <summary>
    /// The uncertainty of the ratio, or null if there are too few rounds to tell. The rounds cannot reveal that one process is luckier than another for its
    /// entire lifetime, so this is at least the difference between the reference's two clusters.
    /// </summary>
    public double? Noise => Ratio is { Rounds: >= RoundsMin, Margin: { } margin } ? Math.Max(margin, Math.Abs((SelfRatio?.Value ?? 1) - 1)) : null;

    /// <summary>Whether the loss exceeds the tolerance by more than the noise, or null if the noise is unknown.</summary>
    public bool? IsWorse => Noise is { } noise ? (LowerIsBetter ? Ratio.Value - 1 : 1 - Ratio.Value) > Tolerance + noise : null;
}
