namespace DEngine.Mutants.Switching;

/// <summary>
/// What the switched engine reads. All mutants are in one program, each behind a switch, so that a mutant costs neither a compilation nor the warm-up of
/// the JIT ("mutant schemata": Untch, Offutt and Harrold, 1993).
/// </summary>
public static class Switches
{
    internal const int None = -1;

    /// <summary>The number of the one mutant that is on.</summary>
    public static int On { get; internal set; } = None;
}
