using System.Globalization;
using DEngine.Bench.Cluster;

namespace DEngine.Bench.Snapshots;

/// <summary>Prints what the writers of a <see cref="SteadyLoad"/> saw.</summary>
internal static class PhaseReport
{
    /// <summary>Each phase is compared with the first. The last one only marks the end.</summary>
    public static void Write(SteadyLoad load)
    {
        double before = load.Phases[0].Latencies.Percentile(99).TotalMilliseconds;
        Console.WriteLine();
        Console.WriteLine("| phase | seconds | writes | p50 | p99 | p99 / before | longest | leader's memory, most |");
        Console.WriteLine("|---|---:|---:|---:|---:|---:|---:|---:|");
        foreach (Phase phase in load.Phases.SkipLast(1))
        {
            double p99 = phase.Latencies.Percentile(99).TotalMilliseconds;
            Console.WriteLine(string.Create(CultureInfo.InvariantCulture,
                $"| {phase.Name} | {phase.Duration.TotalSeconds:0.0} | {phase.Latencies.TotalCount:N0} | "
                + $"{phase.Latencies.Percentile(50).TotalMilliseconds:0.0} ms | {p99:0.0} ms | "
                + $"{p99 / before:0.00} | {phase.Longest.TotalMilliseconds:0} ms | {phase.ResidentBytesMax >> 20:N0} MiB |"));
        }

        Console.WriteLine();
        if (load.Failures is { Count: > 0 } failures) Console.WriteLine($"{failures.Count:N0} writes failed, the last one because: {failures.Last}");
    }

    public static bool Judge(string what, double ratio, double most)
    {
        bool isKept = ratio <= most;
        Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{(isKept ? "kept  " : "BROKEN")} {what}: {ratio:0.00}, at most {most:0.0}"));
        return isKept;
    }
}
