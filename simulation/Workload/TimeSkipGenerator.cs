using DEngine.Protocol.Primitives;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;

namespace DEngine.Simulation.Workload;

/// <summary>
/// Generates the time that is skipped before a command. The application's timeouts are unknown, so every order of magnitude is equally likely.
/// </summary>
internal sealed class TimeSkipGenerator(RunPlan plan)
{
    /// <summary>The lower bound for the magnitude of a skip. Shorter pauses occur in every run anyway.</summary>
    private const long ShortestMs = 100;

    private const long CommandsPerSkip = 4, CommandsPerAim = 4;

    /// <summary>The time at which skips begin. Before it, state builds up, and commands encounter timeouts that have not expired.</summary>
    private readonly TimeSpan _from = new RandomStreams(plan.Seed).Of(Concern.Operation, subject: -1).Between(TimeSpan.Zero, plan.SafetyPhase * 0.75);

    public TimeSpan Generate(TimeSpan now, ref DeterministicRandom random)
    {
        long longestMs = (plan.Machine?.TimeSkipMax.Ticks ?? 0) / TimeSpan.TicksPerMillisecond;
        if (longestMs == 0 || now < _from || random.Next(CommandsPerSkip) != 0) return TimeSpan.Zero;
        long upToMs = longestMs >> (int)random.Next(1 + long.Log2(longestMs / ShortestMs));
        return TimeSpan.FromMilliseconds(random.Between(upToMs / 2, upToMs));
    }

    /// <summary>
    /// Selects whether a command targets a deadline. A service's deadlines are known, so some of its commands target them. Half of those land exactly on the
    /// deadline.
    /// </summary>
    public DeadlineAim DrawAim(TimeSpan now, int client, long number)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Aim, client, number);
        if (plan.Machine is not { IsService: true, TimeSkipMax.Ticks: > 0 } || now < _from || random.Next(CommandsPerAim) != 0) return DeadlineAim.None;
        return random.Chance(0.5) ? DeadlineAim.At : random.Chance(0.5) ? DeadlineAim.Before : DeadlineAim.After;
    }
}
