using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>Generates the <see cref="ApplicationPlan"/> of a run.</summary>
internal static class ApplicationGenerator
{
    private const double SlowCodeShare = 0.5, FormsShare = 0.8, HostCallShare = 0.7, SecondMachineShare = 0.35;

    /// <summary>
    /// The fraction of runs whose hosts run leader services only during a tenure, and not for a whole term. Without a replicated service, that only
    /// affects how leadership is transferred.
    /// </summary>
    private const double TenureShareWithService = 0.8, TenureShareWithoutService = 0.25;

    /// <summary>Larger than the initial state that a node can announce in the log.</summary>
    private const int LargePaddingBytes = 17 << 10;

    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Application);
        bool followsTenure = random.Chance(plan.Machine is { IsService: true } ? TenureShareWithService : TenureShareWithoutService);
        if (plan.Machine is null) return plan with { Application = new ApplicationPlan { HostsFollowTenure = followsTenure } };
        if (followsTenure && plan.Machine.IsService) plan = WithEnoughRounds(plan);

        TimeSpan slowCallMax = random.Chance(SlowCodeShare) ? plan.Node.Raft.ElectionTimeoutMin / (1 << (int)random.Next(5)) : TimeSpan.Zero;
        int formsSeed = random.Chance(FormsShare) ? (int)random.Between(1, 999) : 0;
        return plan with { Application = new ApplicationPlan(slowCallMax, followsTenure, formsSeed, DrawPadding(plan, ref random)) };
    }

    /// <summary>Selects how a host uses the state machines. Call it after the other generators, which may add a state machine or make it durable.</summary>
    public static RunPlan GenerateHost(RunPlan plan)
    {
        if (plan.Machine is not { } own) return plan;
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Application, -1);
        int hostCallPercent = random.Chance(HostCallShare) ? 10 << (int)random.Next(3) : 0;
        SecondMachine second = own.IsService || !random.Chance(SecondMachineShare) ? SecondMachine.No
            : plan.Application.DurableFrom > 0 && random.Chance(0.7) ? SecondMachine.Durable : SecondMachine.Yes;
        return plan with { Application = plan.Application with { HostCallPercent = hostCallPercent, SecondMachine = second } };
    }

    /// <summary>
    /// Doubles the number of heartbeat rounds that a leader remembers until it is enough to renew a tenure, the period in which a service's calls and
    /// handlers may run. <see cref="ThresholdGenerator"/> may have lowered it so far that the leader forgets every round before a quorum confirms it.
    /// </summary>
    private static RunPlan WithEnoughRounds(RunPlan plan)
    {
        while (!RoundTiming.RemembersUntilConfirmed(plan))
            plan = plan with { Node = plan.Node with { Raft = plan.Node.Raft with { RoundsRemembered = plan.Node.Raft.RoundsRemembered * 2 } } };
        return plan;
    }

    /// <summary>
    /// Returns a random number of bytes by which to pad a state machine's snapshots. Runs with small disks or a memory budget get none, because those are
    /// sized for a state without padding. Runs with tiny chunks get little, because a large state would make them slow.
    /// </summary>
    private static int DrawPadding(RunPlan plan, ref DeterministicRandom random)
    {
        if (plan.Disk.CapacityBytes != long.MaxValue || plan.Node.Memory is not null || random.Chance(0.5)) return 0;
        return plan.Node.Snapshots.ChunkBytes >= 512 && random.Chance(0.3) ? LargePaddingBytes : (int)random.Between(1, 300);
    }
}
