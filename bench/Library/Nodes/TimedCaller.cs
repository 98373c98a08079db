using System.Diagnostics;
using DEngine.Bench.Statistics;

namespace DEngine.Bench.Library.Nodes;

/// <summary>Times the proposals of one caller. Each node has its own loop around <see cref="Next"/>, so that no adapter allocates for each command.</summary>
internal sealed class TimedCaller(LoadTurn load, long endsAt, LatencyCounts latencies)
{
    private long? _proposedAt;
    private long _commands;

    public int BatchSize => load.BatchSize;

    public SqlOperation Sql => load.Sql;

    /// <summary>Runs one turn, and throws the exception of the first proposal that failed.</summary>
    public static async Task<TurnResult> RunTurnAsync(ICounterNode node, LoadTurn load)
    {
        var latencies = new LatencyCounts();
        long startedAt = Stopwatch.GetTimestamp(), endsAt = startedAt + (long)(load.Seconds * Stopwatch.Frequency);
        TimedCaller[] callers = [.. Enumerable.Range(0, load.InFlight / load.BatchSize).Select(_ => new TimedCaller(load, endsAt, latencies))];
        await Task.WhenAll(callers.Select(caller => Task.Run(() => caller.RunAsync(node))));
        double seconds = Stopwatch.GetElapsedTime(startedAt).TotalSeconds;
        return new TurnResult(callers.Sum(caller => caller._commands), seconds, latencies.Take());
    }

    /// <summary>Records that the previous proposal was acknowledged, and returns whether to make another. The first call always returns true.</summary>
    public bool Next()
    {
        long now = Stopwatch.GetTimestamp();
        if (_proposedAt is { } proposedAt)
        {
            latencies.Add(proposedAt, now);
            _commands += load.BatchSize;
            if (now >= endsAt) return false;
        }

        _proposedAt = now;
        return true;
    }

    private async Task RunAsync(ICounterNode node)
    {
        try
        {
            await node.ProposeAsync(this);
        }
        catch (OverloadedException) when (load.IsWarmUp)
        {
            // Code that the JIT has not optimized yet can be too slow for the load. The rejected command was not written.
        }
    }
}
