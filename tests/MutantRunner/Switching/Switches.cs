namespace DEngine.Mutants.Switching;

/// <summary>
/// The switch that the switched engine reads. All mutants are in one binary, each with its own switch value, so that a mutant costs neither a
/// compilation nor JIT warm-up ("mutant schemata": Untch, Offutt and Harrold, 1993).
/// </summary>
public static class Switches
{
    internal const int None = -1;

    /// <summary>The number of the one mutant that is on.</summary>
    public static int On { get; internal set; } = None;
}
