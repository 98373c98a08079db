using DEngine.Bench.Statistics;

namespace DEngine.Bench.Large;

/// <summary>
/// Fills, overwrites, kills, restarts and verifies one node of each product. All nodes get the same writes, in alternating <see cref="Turns"/>.
/// </summary>
internal static class LargeRounds
{
    /// <summary>How much is overwritten, in quarters of the data. That is three times the data, with a compaction after each quarter.</summary>
    private const int OverwrittenQuarters = 12;

    private const int PutsPerTurn = 5000, Starts = 5;

    public static async Task RunAsync(IReadOnlyList<NodeFigures> columns, int dataMb, DirectoryInfo data, CancellationToken cancellationToken)
    {
        int keys = WrittenKeys.OfLargeValues(dataMb).Keys, fillTurns = TurnsFor(keys), quarterTurns = TurnsFor(keys / 4);
        int puts = (int)Math.Ceiling(keys / 4.0 / quarterTurns / BulkLoad.ConcurrentPuts) * BulkLoad.ConcurrentPuts;
        SingleNodeRun[] runs = [.. columns.Select(figures => new SingleNodeRun(figures, dataMb, data))];
        try
        {
            Console.WriteLine($"filling {keys:N0} keys in {fillTurns} rounds");
            await RoundAsync(run => run.StartAsync(cancellationToken));
            for (long turn = 0; turn < fillTurns; turn++)
                await RoundAsync(run => run.FillAsync((int)(keys * turn / fillTurns), (int)(keys * (turn + 1) / fillTurns), cancellationToken));
            await RoundAsync(run => run.EndTurnsAsync(NodeFigure.FillPutsPerSecond, processor: null, cancellationToken));

            Console.WriteLine($"overwriting three times as much in {OverwrittenQuarters * quarterTurns} rounds");
            for (int turn = 1; turn <= OverwrittenQuarters * quarterTurns; turn++)
                await RoundAsync(run => run.OverwriteAsync(puts, compacts: turn % quarterTurns == 0, cancellationToken));
            await RoundAsync(run => run.EndTurnsAsync(NodeFigure.OverwritePutsPerSecond, NodeFigure.OverwriteCpuUs, cancellationToken));
            foreach (SingleNodeRun run in runs) run.EndWriting();

            Console.WriteLine($"kill -9 and a restart in {Starts} rounds, and a read of every key");
            for (int start = 0; start < Starts; start++) await RoundAsync(run => run.RestartAsync(puts, cancellationToken));
            await RoundAsync(run => run.VerifyAsync(cancellationToken));
        }
        finally
        {
            foreach (SingleNodeRun run in runs) run.Dispose();
        }

        async Task RoundAsync(Func<SingleNodeRun, Task> step)
        {
            foreach (SingleNodeRun run in Turns.Shuffled(runs)) await step(run);
        }
    }

    private static int TurnsFor(int puts) => (puts + PutsPerTurn - 1) / PutsPerTurn;
}
