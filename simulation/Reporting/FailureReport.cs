using System.Globalization;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios;

namespace DEngine.Simulation.Reporting;

/// <summary>
/// Writes the details that follow the result line of a failed seed: its plan's features, its last events, the stack trace of a crash, and the command to shrink
/// it.
/// </summary>
internal static class FailureReport
{
    private const int EventsShown = 30, EventLengthMax = 160;

    /// <summary>Writes the report. It reruns the plan to capture the events, so that passing runs do not pay for recording them.</summary>
    public static void Write(TextWriter output, RunPlan plan, RunResult failure)
    {
        output.WriteLine($"  features: {string.Join(", ", FeaturesOf(plan))}");
        IEnumerable<string> faults = Enum.GetValues<FaultKind>().Where(kind => plan.Faults.WeightOf(kind) > 0).Select(kind => $"{kind}");
        output.WriteLine($"  faults: {string.Join(", ", faults.DefaultIfEmpty("none"))}");

        using var events = new LastLines();
        Simulator.Run(plan, new RunOptions { Watcher = new TraceWriter(events) { ShowsClients = false } });
        output.WriteLine("  last events (excluding client events):");
        foreach (string line in events.Lines) output.WriteLine($"  {line}");

        if (failure.Cause is { } cause)
        {
            output.WriteLine("  stack trace:");
            foreach (string line in cause.ToString().Split('\n')) output.WriteLine($"    {line.TrimEnd()}");
        }

        output.WriteLine($"  to shrink the failure further: dengine-sim shrink --seed {plan.Seed} --out seed-{plan.Seed}.scenario");
    }

    private static IEnumerable<string> FeaturesOf(RunPlan plan)
    {
        yield return $"nodes {plan.NodeCount}";
        if (!plan.Profile.IsNone) yield return $"profile {string.Join('+', plan.Profile.Features)}";
        if (plan.IsForming) yield return "new cluster";
        if (plan.OldNodes > 0) yield return "nodes of the previous release";
        if (plan.Faults.Updates != Updates.None) yield return "updates";
        if (plan.Spares > 0) yield return "spares";
        if (plan.Witnesses > 0) yield return "witnesses";
        if (plan.HasAddresses) yield return "addresses";
        if (plan.Pages.PageBytes > 0) yield return "pages";
        if (plan.Workload.StoreShare > 0) yield return "transactions";
        if (plan.Workload.Inputs.UsesAllOptions) yield return "request limits";
        if (plan.Workload.Inputs.HasCredentials) yield return "credentials";
        if (plan.Workload.Inputs.HeapBytes > 0) yield return "full heaps";
        if (plan.Workload.LockHolders > 0) yield return "locks";
        if (plan.Workload.Native.Share > 0) yield return "native clients";
        if (plan.Views.Readers > 0) yield return "slow readers";
        if (plan.Machine is { } machine) yield return machine.IsService ? "service" : "state machine";
        if (plan.Application.DatabaseCallers > 0) yield return "database transactions";
        if (plan.Application.FormsSeed > 0) yield return "varied state machine forms";
        if (plan.Application.SlowCallMax > TimeSpan.Zero) yield return "slow application code";
        if (plan.Application.HostsFollowTenure) yield return "host tenures";
        if (plan.Archive.IsOn) yield return "archive";
        if (plan.Disk.CapacityBytes != long.MaxValue) yield return "small disks";
        if (plan.Node.Memory is not null) yield return "memory budget";
        if (plan.Disk.Flush is not null) yield return "memory-first log";
        if (plan.Disk.Scrub is not null) yield return "scrub";
        if (plan.LastingFault != LastingFault.None) yield return $"hardship {plan.LastingFault}";
        for (int node = 0; node < plan.FinalState.Count; node++)
        {
            if (plan.FinalState[node] != FinalState.Whole) yield return $"n{node + 1} stays {plan.FinalState[node]}";
        }
    }

    private sealed class LastLines() : StringWriter(CultureInfo.InvariantCulture)
    {
        public Queue<string> Lines { get; } = new();

        public override void WriteLine(string? value)
        {
            if (Lines.Count == EventsShown) Lines.Dequeue();
            Lines.Enqueue(value is { Length: > EventLengthMax } ? $"{value[..EventLengthMax]} ..." : value ?? "");
        }
    }
}
