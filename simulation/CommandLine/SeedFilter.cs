using DEngine.Simulation.Plans;

namespace DEngine.Simulation.CommandLine;

/// <summary>An option of <c>sweep</c> that selects only the seeds whose plan has a certain feature.</summary>
internal sealed record SeedFilter(string Flag, string Description, Func<RunPlan, bool> Selects)
{
    public static IReadOnlyList<SeedFilter> All { get; } =
    [
        new("--joining", "Run only the seeds in which nodes join and operators issue admin commands.", plan => plan.HasAddresses),
        new("--witnesses", "Run only the seeds that have a witness.", plan => plan.Witnesses > 0),
        new("--hardships", "Run only the seeds in which recovery needs an operator.", plan => plan.LastingFault != LastingFault.None),
        new("--services", "Run only the seeds that have a service with timers and events.", plan => plan.Machine is { IsService: true }),
        new("--databases", "Run only the seeds that have a database with transactions.", plan => plan.Application.DatabaseCallers > 0),
        new("--database-threads", "Run only the seeds in which a database has its own thread.", plan => plan.Application.HasDatabaseThread),
        new("--rare-inputs", "Run only the seeds that have request limits, credentials or a full heap.", plan => plan.Workload.Inputs != default),
        new("--durable-machines", "Run only the seeds that have a durable state machine.", plan => plan.Application.HasDurableMachine),
        new("--combined-faults", "Run only the seeds in which a disk fault meets a second fault, or hits data that is needed.",
            plan => plan.Faults.WeightOf(FaultKind.SecondFault) + plan.Faults.WeightOf(FaultKind.Unreadable) + plan.Faults.WeightOf(FaultKind.FullAtWork) > 0),
        new("--archives", "Run only the seeds in which the cluster writes an archive.", plan => plan.Archive.IsOn),
        new("--lost-volumes", "Run only the seeds in which leaders replace empty members.", plan => plan.ReplacesEmpty),
    ];
}
