using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>Generates the <see cref="ApplicationPlan"/> of a run.</summary>
internal static class ApplicationGenerator
{
    private const double SlowCodeShare = 0.5, FormsShare = 0.8, HostCallShare = 0.7, SecondMachineShare = 0.35;

    /// <summary>The share of runs whose hosts follow the tenure. Without a replicated service, that only affects how leadership is transferred.</summary>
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
    /// A service's calls and handlers run only during a tenure. <see cref="ThresholdGenerator"/> may have lowered the number of
    /// remembered rounds so far that every confirmation comes too late to renew one.
    /// </summary>
    private static RunPlan WithEnoughRounds(RunPlan plan)
    {
        while (!RoundTiming.RemembersUntilConfirmed(plan))
            plan = plan with { Node = plan.Node with { Raft = plan.Node.Raft with { RoundsRemembered = plan.Node.Raft.RoundsRemembered * 2 } } };
        return plan;
    }

    /// <summary>Small disks and memory budgets are sized for a state without padding, and a large state in tiny chunks would make the run slow.</summary>
    private static int DrawPadding(RunPlan plan, ref DeterministicRandom random)
    {
        if (plan.Disk.CapacityBytes != long.MaxValue || plan.Node.Memory is not null || random.Chance(0.5)) return 0;
        return plan.Node.Snapshots.ChunkBytes >= 512 && random.Chance(0.3) ? LargePaddingBytes : (int)random.Between(1, 300);
    }
}
