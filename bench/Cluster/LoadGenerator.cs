using System.Diagnostics;
using HdrHistogram;

namespace DEngine.Bench.Cluster;

/// <summary>Generates load, and measures it for the given duration after the warm-up. Failures count during the warm-up too.</summary>
internal sealed class LoadGenerator(TimeSpan warmUp, TimeSpan duration, Func<IReadOnlyList<TimeSpan>> processorTimes)
{
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromMilliseconds(10);

    /// <summary>Runs a closed loop, in which each worker sends its next request when the previous one has completed.</summary>
    public Task<LoadResult> RunAsync(ClusterScenario scenario, CancellationToken cancellationToken) => MeasureAsync(
        (from, until) => Enumerable.Range(0, scenario.Workers)
            .Select(worker => Task.Run(() => WorkAsync(scenario, worker, from, until, cancellationToken), cancellationToken)),
        cancellationToken);

    /// <summary>
    /// Runs an open loop, in which requests are sent at fixed times and latency is measured from the scheduled send time. It works only on Linux.
    /// </summary>
    public Task<LoadResult> RunPacedAsync(ClusterScenario scenario, double perSecond, CancellationToken cancellationToken) => MeasureAsync(
        (from, until) =>
        [
            Task.Factory.StartNew(
                () => PaceAsync(scenario, perSecond, from, until, cancellationToken), cancellationToken, TaskCreationOptions.LongRunning, TaskScheduler.Default)
                .Unwrap(),
        ],
        cancellationToken);

    private async Task<LoadResult> MeasureAsync(Func<long, long, IEnumerable<Task<Tally>>> start, CancellationToken cancellationToken)
    {
        long from = Stopwatch.GetTimestamp() + (long)(warmUp.TotalSeconds * Stopwatch.Frequency);
        long until = from + (long)(duration.TotalSeconds * Stopwatch.Frequency);
        Task warmedUp = Task.Delay(warmUp, cancellationToken), ended = Task.Delay(warmUp + duration, cancellationToken);
        Task<Tally>[] workers = [.. start(from, until)];
        await warmedUp;
        IReadOnlyList<TimeSpan> before = processorTimes();
        long begun = Stopwatch.GetTimestamp();
        await ended;
        IReadOnlyList<TimeSpan> after = processorTimes();
        TimeSpan measured = Stopwatch.GetElapsedTime(begun);

        Tally[] tallies = await Task.WhenAll(workers);
        LongHistogram all = LatencyHistograms.Create();
        foreach (Tally tally in tallies) all.Add(tally.Latencies);

        // Processor time is measured over the actual elapsed time, but requests are counted over the intended duration.
        double scale = duration / measured;
        return new LoadResult(
            all, tallies.Sum(tally => tally.Failed), duration, [.. after.Zip(before, (last, first) => (last - first) * scale)],
            tallies.FirstOrDefault(tally => tally.Failed > 0)?.Error);
    }

    private static async Task<Tally> WorkAsync(ClusterScenario scenario, int worker, long from, long until, CancellationToken cancellationToken)
    {
        Request request = scenario.RequestOf(worker);
        var tally = new Tally();
        var keys = new Random(worker);
        for (long begun = Stopwatch.GetTimestamp(); begun < until; begun = Stopwatch.GetTimestamp())
        {
            cancellationToken.ThrowIfCancellationRequested();
            try
            {
                await request(keys.Next(scenario.KeyCount));
            }
            catch (Exception error)
            {
                tally.Fail(error);
                await Task.Delay(PauseAfterFailure, cancellationToken);
                continue;
            }

            long ended = Stopwatch.GetTimestamp();
            if (ended >= from && ended < until) tally.Latencies.Add(Stopwatch.GetElapsedTime(begun, ended));
        }

        return tally;
    }

    private static async Task<Tally> PaceAsync(ClusterScenario scenario, double perSecond, long from, long until, CancellationToken cancellationToken)
    {
        Request[] workers = [.. Enumerable.Range(0, scenario.Workers).Select(scenario.RequestOf)];
        var tally = new Tally();
        var keys = new Random(0);
        var requests = new List<Task>();
        long begun = Stopwatch.GetTimestamp();
        for (long due = begun; due < until; due = begun + (long)(requests.Count / perSecond * Stopwatch.Frequency))
        {
            cancellationToken.ThrowIfCancellationRequested();
            Linux.Sleep(Stopwatch.GetElapsedTime(Stopwatch.GetTimestamp(), due));
            requests.Add(SendAsync(workers[requests.Count % workers.Length], keys.Next(scenario.KeyCount), due));
        }

        await Task.WhenAll(requests);
        return tally;

        async Task SendAsync(Request request, int key, long due)
        {
            try
            {
                await request(key);
                TimeSpan latency = Stopwatch.GetElapsedTime(due);
                if (due < from) return;
                lock (tally) tally.Latencies.Add(latency);
            }
            catch (Exception error)
            {
                lock (tally) tally.Fail(error);
            }
        }
    }

    private sealed class Tally
    {
        public LongHistogram Latencies { get; } = LatencyHistograms.Create();

        public long Failed { get; private set; }

        public string? Error { get; private set; }

        public void Fail(Exception error)
        {
            Failed++;
            Error ??= $"{error.GetType().Name}: {error.Message}";
        }
    }
}
