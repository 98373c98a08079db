using System.Runtime.CompilerServices;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Trials;

/// <summary>What no part under trial has a reason to do.</summary>
internal static class Unexpected
{
    private const int StepsMax = 10_000;

    /// <summary>For a loop that lasts as long as the part has work.</summary>
    public static void IfEndless(int steps)
    {
        if (steps > StepsMax) throw new ViolationException($"SPIN in a trial, a part is still at work after {StepsMax} steps without news");
    }

    /// <summary>For the members of a stand-in that are not needed.</summary>
    public static ViolationException Call([CallerMemberName] string member = "") => new($"WORK in a trial, {member} is called without a reason");
}
