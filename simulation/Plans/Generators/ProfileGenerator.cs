using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>
/// Makes a run with a <see cref="Profile"/> stress its features: the cluster makes plenty of progress, and the faults target what those features do.
/// </summary>
internal static class ProfileGenerator
{
    /// <summary>
    /// Removes the settings that would rule out a forced feature, and adds corruption if it is forced. Call it before the store's features are selected.
    /// </summary>
    public static RunPlan Prepare(RunPlan plan)
    {
        Profile profile = plan.Profile;
        if (profile.Has(Feature.Pages) || profile.Has(Feature.Witnesses) || profile.Has(Feature.MemoryBudget) || profile.Has(Feature.Quotas))
            plan = plan with { Faults = plan.Faults.With(FaultKind.WrongEffect, 0) };
        if (profile.Has(Feature.Pages)) plan = plan with { Node = plan.Node with { Snapshots = plan.Node.Snapshots with { IsEnabled = true } } };
        return profile.Has(Feature.Damage) ? plan with { Faults = plan.Faults.With(FaultKind.Damage, 2 + (plan.Faults.TotalWeight / 2)) } : plan;
    }

    /// <summary>Adjusts the plan so that the run exercises its forced features heavily. Call it after all features are selected.</summary>
    public static RunPlan Stress(RunPlan plan)
    {
        if (plan.Profile.IsNone) return plan;
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Profile, 1);
        if (random.Chance(0.75)) plan = WithProgress(plan, ref random);
        return plan.Pages.PageBytes > 0 ? WithValuesInPages(plan, ref random) : plan;
    }

    /// <summary>Aims faults at the critical moments of the run's features. This applies to every run, with or without a profile.</summary>
    public static RunPlan Aim(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Profile, 2);
        FaultPlan faults = plan.Faults;
        if (plan.Pages.PageBytes > 0 && !faults.SparesProcesses && random.Chance(0.6)) faults = faults.With(Moment.Cleaning, 0.3 * random.NextDouble());
        if (plan.Archive.IsOn && random.Chance(0.6)) faults = faults.With(Moment.ArchiveJob, 0.15 * random.NextDouble());
        if (plan.Machine is { IsService: true } && random.Chance(0.6)) faults = faults.With(Moment.Timer, 0.2 * random.NextDouble());
        if (plan.Machine is { IsService: true } && random.Chance(0.6)) faults = faults.With(Moment.Call, 0.1 * random.NextDouble());
        if (plan.Machine is { MayFail: true } && random.Chance(0.6)) faults = faults.With(Moment.Halt, 0.8);
        return plan with { Faults = faults };
    }

    /// <summary>
    /// Makes faults rarer and shorter, and the network and disks faster. A cluster that is down most of the time never reaches a page cleaning, an expired
    /// backup or a repeated timer.
    /// </summary>
    public static RunPlan WithProgress(RunPlan plan, ref DeterministicRandom random)
    {
        TimeSpan timeout = plan.Node.Raft.ElectionTimeoutMin;
        return plan with
        {
            Faults = plan.Faults with
            {
                Interval = Longer(plan.Faults.Interval, timeout * random.Between(2, 6)),
                DurationMax = Shorter(plan.Faults.DurationMax, timeout * random.Between(2, 5)),
                MishapOfNewLeader = plan.Faults.MishapOfNewLeader / 3,
            },
            Network = plan.Network with
            {
                Loss = plan.Network.Loss / 5,
                DelayMax = Longer(plan.Network.DelayMin, Shorter(plan.Network.DelayMax, timeout / 15)),
            },
            Disk = plan.Disk with { LatencyMin = Shorter(plan.Disk.LatencyMin, timeout / 50), LatencyMax = Shorter(plan.Disk.LatencyMax, timeout / 25) },
            Workload = plan.Workload with { ClientCount = Math.Max(4, plan.Workload.ClientCount), ThinkTimeMax = Shorter(plan.Workload.ThinkTimeMax, timeout) },
        };
    }

    /// <summary>
    /// Adds keys, long values and frequent snapshots. Pages are cleaned only if some of their values outlive the others, and short values stay in their rows.
    /// </summary>
    private static RunPlan WithValuesInPages(RunPlan plan, ref DeterministicRandom random)
    {
        if (plan.Disk.CapacityBytes != long.MaxValue || plan.Node.Memory is not null) return plan;
        return plan with
        {
            Workload = plan.Workload with
            {
                KeyCount = Math.Max(plan.Workload.KeyCount, (int)random.Between(3, 24)),
                LongValues = Math.Max(plan.Workload.LongValues, 0.5),
                ValueLengthMax = Math.Min(plan.Workload.ValueLengthMax, (int)random.Between(100, 600)),
            },
            Node = plan.Node with { Snapshots = plan.Node.Snapshots with { EntriesMax = Math.Min(plan.Node.Snapshots.EntriesMax, 30) } },
        };
    }

    private static TimeSpan Longer(TimeSpan one, TimeSpan other) => one > other ? one : other;

    private static TimeSpan Shorter(TimeSpan one, TimeSpan other) => one < other ? one : other;
}
