using DEngine.Core.Raft;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans;

/// <summary>Describes how the simulated clocks behave.</summary>
internal sealed record ClockPlan
{
    /// <summary>The maximum drift. Clock rates are within 1 ± this value.</summary>
    public required double Drift { get; init; }

    /// <summary>
    /// Whether every clock stays within the drift bound that leases assume, so that lease guarantees are checked. Otherwise clocks may stop, jump and run fast,
    /// and all guarantees except those of leases must still hold.
    /// </summary>
    public required bool IsBounded { get; init; }

    /// <summary>Whether every clock is fast or slow by exactly <see cref="Drift"/>, the maximum.</summary>
    public bool IsAtBounds { get; init; }

    internal static ClockPlan Generate(ref DeterministicRandom random) => new()
    {
        Drift = random.Chance(0.7) ? random.NextDouble() * (RaftOptions.ClockDriftMax - 0.005) : 0,
        IsBounded = random.Chance(0.8),
    };
}
