using System.Diagnostics;
using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd;
using DEngine.Bench.Etcd.Measuring;
using DEngine.Bench.Library.Nodes;
using DEngine.Bench.Statistics;

namespace DEngine.Bench.Library;

/// <summary>Warms up the systems and lets them take turns, one case after another.</summary>
internal sealed class LibraryRun(LibraryOptions options, IReadOnlyList<LibraryCluster> clusters, LibraryReport report)
{
    /// <summary>One step of a cluster's warm-up has this many seconds of load, divided among the cases.</summary>
    private const double WarmUpStepSeconds = 2;

    /// <summary>A cluster is warm if its three processes together compile for less than this many seconds during one step.</summary>
    private const double QuietJitSeconds = 0.08;

    private readonly Stopwatch _clock = Stopwatch.StartNew();

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        foreach (LibraryCase[] cases in options.Cases.GroupBy(line => (line.RoundTripMs, line.Kind), (_, group) => group.ToArray()))
        {
            LibraryCluster[] active = [.. clusters.Where(cluster => cases.Any(line => cluster.System.Runs(line)))];
            WriteProgress($"Starting and warming up for {string.Join(", ", cases.Select(line => line.Key))}");
            await Task.WhenAll(active.Select(cluster => cluster.StartAsync(cases[0], cancellationToken)));
            await WarmUpAsync(active, cases, cancellationToken);
            foreach (LibraryCase line in cases) await MeasureAsync(line, [.. active.Where(cluster => cluster.System.Runs(line))], cancellationToken);
            await Task.WhenAll(active.Select(cluster => cluster.VerifyAndStopAsync(cancellationToken)));
        }

        WriteProgress("No command failed, and every replica applied exactly the acknowledged commands.");
    }

    /// <summary>The clusters alternate, so that the JIT of each catches up in the background while another one has the load.</summary>
    private async Task WarmUpAsync(LibraryCluster[] active, LibraryCase[] cases, CancellationToken cancellationToken)
    {
        List<LibraryCluster> cold = [.. active];
        for (double left = options.WarmUp; left > 0 && cold.Count > 0; left -= WarmUpStepSeconds)
        {
            foreach (LibraryCluster cluster in cold.ToArray())
            {
                await cluster.MakeFirstNodeLeaderAsync(cancellationToken);
                double jitBefore = await cluster.GetJitSecondsAsync(cancellationToken), step = Math.Min(left, WarmUpStepSeconds);
                LibraryCase[] own = [.. cases.Where(line => cluster.System.Runs(line))];
                foreach (LibraryCase line in own) await cluster.LoadAsync(line, step / own.Length, isWarmUp: true, cancellationToken);
                if (await cluster.GetJitSecondsAsync(cancellationToken) - jitBefore < QuietJitSeconds * step / WarmUpStepSeconds) cold.Remove(cluster);
            }
        }

        if (cold.Count > 0)
            WriteProgress($"WARNING: The JIT is still busy in: {string.Join(", ", cold.Select(cluster => cluster.System.Title()))}. Raise --warm-up.");
        await Task.WhenAll(active.Select(cluster => cluster.MakeFirstNodeLeaderAsync(cancellationToken)));
        await Task.WhenAll(active.Select(cluster => cluster.SettleAsync(cancellationToken)));
    }

    private async Task MeasureAsync(LibraryCase line, LibraryCluster[] sides, CancellationToken cancellationToken)
    {
        WriteProgress($"Measuring {line.Key}");
        var others = new OthersMeter(() => clusters.Aggregate(Linux.ProcessorTime(Environment.ProcessId), (sum, cluster) => sum + cluster.ProcessorTime));
        List<Dictionary<LibrarySystem, TurnResult>> rounds = [];
        while (rounds.Count < options.Rounds)
        {
            Dictionary<LibrarySystem, TurnResult> round = [];
            foreach (LibraryCluster side in Turns.Shuffled(sides)) round[side.System] = await side.TakeTurnAsync(line, options.Window, cancellationToken);
            rounds.Add(round);
        }

        report.Add(new CaseResult(line, rounds, IsDisturbed: others.Read() > Sample.OthersShareMax));
    }

    private void WriteProgress(string text) => Console.WriteLine($"{(int)_clock.Elapsed.TotalMinutes}:{_clock.Elapsed:ss}  {text}");
}
