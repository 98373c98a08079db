using DEngine.Core.Archive;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>
/// Selects which runs have an archive. Its intervals are short enough for several backups to expire in one run. The few runs with very long values have no
/// archive.
/// </summary>
internal static class ArchiveGenerator
{
    private const double Share = 0.125;

    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Archive);
        if (plan.Workload.ValueLengthMax >= 1 << 20 || !plan.Profile.Picks(Feature.Archive, Share, ref random)) return plan;
        TimeSpan timeout = plan.Node.Raft.ElectionTimeoutMin;
        var options = new ArchiveOptions
        {
            RunInterval = timeout * random.Between(2, 20) / 10,
            RunBytesMax = 256 << (int)random.Next(8),
            FullInterval = timeout * random.Between(4, 60),
            BytesBetweenFullsMin = random.Chance(0.3) ? random.Between(1, 50_000) : 1_000_000_000,
            Period = random.Chance(0.25) ? TimeSpan.Zero : timeout * random.Between(3, 40),

            // A leader corrects its view of the archive when it lists the archive's files. Frequent listings would do so before any checker sees a mistake.
            SurveyInterval = random.Chance(0.5) ? TimeSpan.FromHours(1) : timeout * random.Between(2, 20),
            Pause = timeout,
        };
        DeterministicRandom upkeep = new RandomStreams(plan.Seed).Of(Concern.Archive, 5);
        options = options with
        {
            FilesPerMerge = upkeep.Chance(0.2) ? 0 : (int)upkeep.Between(2, 4),
            IdleRunInterval = upkeep.Chance(0.5) ? TimeSpan.Zero : timeout * upkeep.Between(2, 30),
            Monthly = upkeep.Chance(0.5) ? default : new MonthlyRetention((int)upkeep.Between(1, 4), timeout * upkeep.Between(5, 40)),
        };

        // A gap needs a log that outgrows its limit while the archive keeps failing.
        double faults = random.Chance(0.2) ? 0 : random.Between(1, 10) / 25.0;
        if (faults > 0.25 && plan.Node.Snapshots.IsEnabled && upkeep.Chance(0.5))
            plan = plan with { Node = plan.Node with { Snapshots = plan.Node.Snapshots with { LogBytesMax = upkeep.Between(200, 2000) } } };

        // Nothing is archived below feature level 0.4. A new cluster on the current release already supports it. In other clusters, an operator raises the
        // level.
        return plan with
        {
            Archive = new ArchivePlan(IsOn: true, Faults: faults),
            Node = plan.Node with { Archive = options },
            Faults = plan is { IsForming: false, Faults.Updates: Updates.None } ? plan.Faults with { Updates = Updates.Upgrade } : plan.Faults,
        };
    }
}
