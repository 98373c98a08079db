using System.Runtime.CompilerServices;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Trials;

/// <summary>For the members of a stand-in that the part under trial has no reason to call.</summary>
internal static class Unexpected
{
    public static ViolationException Call([CallerMemberName] string member = "") => new($"WORK in a trial, {member} is called without a reason");
}
