using System.Diagnostics;
using DEngine.Server.Tests.Processes;
using DEngine.Server.Tests.Rounds;
using DEngine.Simulation.Checking.Histories;

namespace DEngine.Server.Tests.Limits;

/// <summary>
/// What <c>make soak</c> runs: 1,000 operations a second, and a kill -9 each minute. Nodes 1 and 2 take turns, as leader and as follower. Node 3 lives through
/// all of it, so that a leak would show. Answers are judged by <c>make torture</c>.
/// </summary>
internal sealed class Soak : IDisposable
{
    private const int Callers = 40;
    private const int KeysEach = 50;

    private static readonly TimeSpan Pace = TimeSpan.FromSeconds(Callers / 1000.0);

    /// <summary>By default history would grow for an hour.</summary>
    private readonly RealCluster _cluster = new(RealCluster.DefaultTimeouts + "[store]\nkeep_minutes = 2");
    private long _done;
    private long _notDone;

    public void Dispose() => _cluster.Dispose();

    /// <exception cref="FindingException">Something grew.</exception>
    public async Task RunAsync(int minutes)
    {
        using NodeEyes eyes = new(_cluster);
        for (int node = 1; node <= 3; node++) _cluster.Start(node);
        await _cluster.PutAsync("first", "1");
        await using NativeStoreClient native = new(_cluster.Addresses, TimeSpan.FromSeconds(5));
        IStoreClient[] ways = [native, .. _cluster.Addresses.Select(address => new HttpStoreClient(address))];
        using CancellationTokenSource stop = new();
        Task[] callers = [.. Enumerable.Range(0, Callers).Select(caller => CallAsync(caller, ways, stop.Token))];
        List<long[]> samples = [];
        using PeriodicTimer timer = new(TimeSpan.FromMinutes(1));
        for (int minute = 1; minute <= minutes && await timer.WaitForNextTickAsync() && !callers.Any(caller => caller.IsFaulted); minute++)
        {
            long[][] now = [Measure(1), Measure(2), Measure(3)];
            samples.Add([.. now.SelectMany(node => node)]);
            Console.WriteLine($"minute {minute}: {_done} done, {_notDone} failed or unknown; MB of memory/descriptors/MB on disk: "
                + string.Join(", ", now.Select(node => string.Join('/', node))));
            int victim = (minute % 2) + 1;
            await _cluster.Run("transfer", $"{(minute % 4 < 2 ? victim : 3)}");
            await _cluster[victim].KillAsync();
            _cluster.Start(victim);
            await eyes.ReadyAsync(victim);
        }

        await stop.CancelAsync();
        await Task.WhenAll(callers);
        JudgeGrowth(samples);
    }

    /// <summary>Log and memory rise and fall with the snapshots, so the highest values of two thirds of the run are compared. The first one warms up.</summary>
    private static void JudgeGrowth(List<long[]> samples)
    {
        int third = samples.Count / 3;
        double growth = samples[0].Select((_, at) => (double)samples[^third..].Max(one => one[at]) / samples[third..^third].Max(one => one[at])).Max();
        Console.WriteLine($"Memory, descriptors and disk of the last third are at most {growth:0.00} times those of the second.");
        if (growth > 1.25) throw new FindingException("that is not flat");
    }

    private long[] Measure(int node)
    {
        long peak = _cluster[node].PeakMemory!.Value;
        _cluster[node].ResetPeakMemory();
        long disk = new DirectoryInfo(_cluster.DataOf(node)).EnumerateFiles().Sum(file => file.Exists ? file.Length : 0);
        return [peak / 1_000_000, _cluster[node].Descriptors, disk / 1_000_000];
    }

    /// <summary>Writes and reads by turns.</summary>
    private async Task CallAsync(int caller, IStoreClient[] ways, CancellationToken stop)
    {
        long start = Stopwatch.GetTimestamp();
        for (int step = 0; !stop.IsCancellationRequested; step++)
        {
            if ((Pace * step) - Stopwatch.GetElapsedTime(start) is { Ticks: > 0 } early) await Task.Delay(early, CancellationToken.None);
            string key = $"soak/{caller}/{step / 2 % KeysEach}";
            StoreCommand command = step % 2 == 0 ? new(HistoryFunction.Write, key, $"{step}".PadRight(200)) : new(HistoryFunction.Read, key);
            StoreAnswer answer = await ways[Random.Shared.Next(ways.Length)].RunAsync(command);
            Interlocked.Increment(ref answer.Type == HistoryEventType.Ok ? ref _done : ref _notDone);
        }
    }
}
