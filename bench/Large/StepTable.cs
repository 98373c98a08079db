using System.Diagnostics;
using DEngine.Bench.Cluster;

namespace DEngine.Bench.Large;

/// <summary>The steps of a run as a table in Markdown, each with its time, the steady writes, and the peak memory of every process.</summary>
internal sealed class StepTable(PacedLoad load) : IDisposable
{
    private const int NameWidth = 44;

    private readonly List<(string Name, PeakMeter Meter)> _meters = [];

    /// <summary>The name of the current or most recent step.</summary>
    public string Current { get; private set; } = "";

    public static void WriteHeader()
    {
        Console.WriteLine();
        Console.WriteLine($"| {"step",-NameWidth} | seconds | steady puts/s | longest put | peak anonymous memory, MiB |");
        Console.WriteLine($"|{new string('-', NameWidth + 2)}|--------:|--------------:|------------:|---|");
    }

    /// <summary>Starts to track a process's peak memory. Processes with the same name share one figure.</summary>
    public void Watch(string name, ServerProcess process) => _meters.Add((name, PeakMeter.OfMemory(process.Id)));

    /// <summary>Runs a step. Its name is printed when it begins, and the rest of the row when it ends, even if it fails.</summary>
    public async Task RunAsync(string name, Func<Task> step)
    {
        Current = name;
        Console.Write($"| {name,-NameWidth} | ");

        // Reset the peaks, so that a process that has exited since the last step is not reported in this one.
        foreach ((_, PeakMeter meter) in _meters) meter.Take();
        var clock = Stopwatch.StartNew();
        try
        {
            await step();
        }
        finally
        {
            double seconds = clock.Elapsed.TotalSeconds;
            (long puts, TimeSpan longest) = load.Take();
            string writes = puts == 0 ? $"{"",13} | {"",11}" : $"{puts / seconds,13:N0} | {longest.TotalMilliseconds,8:N0} ms";
            IEnumerable<string> peaks =
                from watched in _meters
                group watched.Meter.Take() by watched.Name into bytes
                where bytes.Max() > 0
                select $"{bytes.Key}: {bytes.Max() >> 20}";
            Console.WriteLine($"{seconds,7:0.0} | {writes} | {string.Join(", ", peaks)} |");
        }
    }

    public void Dispose()
    {
        foreach ((_, PeakMeter meter) in _meters) meter.Dispose();
    }
}
