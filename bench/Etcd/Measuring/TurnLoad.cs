using System.Diagnostics;
using DEngine.Bench.Cluster;
using DEngine.Bench.Statistics;

namespace DEngine.Bench.Etcd.Measuring;

/// <summary>
/// Sends a fixed number of requests in each turn, which is one short measurement of a cluster. After a failure the turn ends early, so that a dead
/// cluster does not cost a timeout for each request.
/// </summary>
internal sealed class TurnLoad(ClusterScenario scenario)
{
    private readonly (Request Request, Random Keys)[] _callers =
        [.. Enumerable.Range(0, scenario.Workers).Select(caller => (scenario.RequestOf(caller), new Random(caller)))];
    private readonly LatencyCounts _latencies = new();
    private long _failed;
    private volatile string? _error;

    /// <summary>
    /// A function that returns the timestamp at which the request that just completed had its effect. If it is null, the time of the response is used.
    /// </summary>
    public Func<long, Task<long>>? EffectOf { get; init; }

    /// <summary>Runs a closed loop, in which each caller sends its next request when the previous one has completed.</summary>
    /// <param name="requests">The total number of requests of all callers.</param>
    /// <param name="firstKey">See <see cref="LoadRequest.FirstKey"/>.</param>
    public Task<LoadOutcome> RunAsync(int requests, int? firstKey = null)
    {
        int taken = 0;
        return TimeAsync(() => Task.WhenAll(_callers.Select(caller => Task.Run(async () =>
        {
            while (_error is null && Interlocked.Increment(ref taken) is int number && number <= requests)
            {
                // Do not call SendAsync here. Its state machine would be allocated for each request, inside an embedded node.
                try
                {
                    long sent = Stopwatch.GetTimestamp();
                    await caller.Request(firstKey + number - 1 ?? caller.Keys.Next(scenario.KeyCount));
                    _latencies.Add(sent, EffectOf is null ? Stopwatch.GetTimestamp() : await EffectOf(sent));
                }
                catch (Exception error)
                {
                    Fail(error);
                }
            }
        }))));
    }

    /// <summary>
    /// Runs an open loop, in which requests are sent at fixed times and latency is measured from the scheduled send time. It blocks the calling thread while it
    /// sends, and works only on Linux.
    /// </summary>
    public Task<LoadOutcome> RunPacedAsync(int requests, double perSecond) => TimeAsync(() =>
    {
        var sent = new List<Task>(requests);
        for (long begun = Stopwatch.GetTimestamp(); sent.Count < requests && _error is null;)
        {
            long due = begun + (long)(sent.Count / perSecond * Stopwatch.Frequency);
            Linux.Sleep(Stopwatch.GetElapsedTime(Stopwatch.GetTimestamp(), due));
            (Request request, Random keys) = _callers[sent.Count % _callers.Length];
            sent.Add(SendAsync(request, keys.Next(scenario.KeyCount), due));
        }

        return Task.WhenAll(sent);
    });

    private async Task<LoadOutcome> TimeAsync(Func<Task> send)
    {
        (_failed, _error) = (0, null);
        long begun = Stopwatch.GetTimestamp();
        await send();
        return new LoadOutcome(Stopwatch.GetElapsedTime(begun).TotalSeconds, _latencies.Take(), _failed, _error);
    }

    private async Task SendAsync(Request request, int key, long due)
    {
        try
        {
            await request(key);
            _latencies.Add(due, Stopwatch.GetTimestamp());
        }
        catch (Exception error)
        {
            Fail(error);
        }
    }

    private void Fail(Exception error)
    {
        Interlocked.Increment(ref _failed);
        _error ??= $"{error.GetType().Name}: {error.Message}";
    }
}
