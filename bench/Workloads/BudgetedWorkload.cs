namespace DEngine.Bench.Workloads;

/// <summary>A workload with the name that it has in the budget.</summary>
/// <param name="Name">The unique name of the workload.</param>
/// <param name="Runs">How often it runs in one round of measurement.</param>
/// <param name="Create">Creates the workload.</param>
internal sealed record BudgetedWorkload(string Name, int Runs, Func<IWorkload> Create);
