using System.Diagnostics;
using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Etcd.Measuring;

/// <summary>
/// Compares paced puts while 100,000 keys expire within one second with the same puts before those keys exist. It runs only on DEngine. Keys also expire while
/// a cluster is suspended, so this case cannot be split into short turns.
/// </summary>
internal sealed class ExpiryCase(IKeyValueClient client)
{
    private const int Keys = 100_000, TrialKeys = 10_000, Writers = 500, PacedCallers = 100, PutsPerSecond = 2000, AttemptsMax = 3;
    private const string Prefix = "expiring/";

    /// <summary>A stride that is coprime with the number of keys, so that the keys do not expire in key order.</summary>
    private const long Stride = 7919;

    /// <summary>
    /// The period over which the keys are set to expire. A time to live starts at the leader, a little after it was computed, and the rest of the second allows
    /// for that.
    /// </summary>
    private static readonly TimeSpan EndsWithin = TimeSpan.FromMilliseconds(900);

    /// <summary>The measured window: the second of expiry, and a little more for the last deletions.</summary>
    private static readonly TimeSpan Window = TimeSpan.FromMilliseconds(1200);

    /// <summary>The pause between writing the last key and the first expiry, so that the puts do not overlap with the work of writing the keys.</summary>
    private static readonly TimeSpan PauseBeforeExpiry = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan TimeToLiveMin = TimeSpan.FromMilliseconds(100), WaitTimeout = TimeSpan.FromSeconds(30);

    private readonly Stopwatch _clock = Stopwatch.StartNew();

    public static async Task<Sample> MeasureAsync(NodeGroup cluster, CancellationToken cancellationToken)
    {
        string leader = cluster.Endpoints[await cluster.FindLeaderAsync(cancellationToken)];
        await using DEngineClient client = LoadCallers.OpenClient(leader);
        await using LoadCallers callers = LoadCallers.Connect(Api.Native, leader, PacedCallers);
        await new KeyValueTarget(client) { Keys = LoadCallers.Keys }.FillAsync(cancellationToken);
        return await new ExpiryCase(client)
            .RunAsync(cluster, new ClusterScenario(Catalog.Expiry, PacedCallers, callers.Put, LoadCase.UsualKeys), cancellationToken);
    }

    private static Task<LoadResult> PaceAsync(ClusterScenario puts, TimeSpan warmUp, CancellationToken cancellationToken) =>
        new LoadGenerator(warmUp, Window, static () => []).RunPacedAsync(puts, PutsPerSecond, cancellationToken);

    private async Task<Sample> RunAsync(NodeGroup cluster, ClusterScenario puts, CancellationToken cancellationToken)
    {
        var others = new OthersMeter(() => cluster.ProcessorTime + Linux.ProcessorTime(Environment.ProcessId));
        LoadResult without = await PaceAsync(puts, PauseBeforeExpiry, cancellationToken);
        TimeSpan firstEnd = await WriteKeysInTimeAsync();
        long count = await CountAsync();
        if (count != Keys)
            throw new InvalidDataException(
                $"{count:N0} of {Keys:N0} keys exist {(firstEnd - _clock.Elapsed).TotalSeconds:0.0} s before the first one should expire.");

        LoadResult during = await PaceAsync(puts, TimeSpan.FromTicks(Math.Max(0, (firstEnd - _clock.Elapsed).Ticks)), cancellationToken);
        await UntilGoneAsync();
        var figures = new Dictionary<string, double>
        {
            [Figure.P99Ms] = during.Latencies.Percentile(99).TotalMilliseconds,
            [Figure.P99MsWithout] = without.Latencies.Percentile(99).TotalMilliseconds,
            [Figure.GoneMs] = (_clock.Elapsed - firstEnd).TotalMilliseconds,
        };
        return new Sample(cluster.Product.Label(Catalog.Expiry), figures, others.Read())
        {
            Failed = without.Failed + during.Failed,
            Error = without.Error ?? during.Error,
        };
    }

    /// <summary>
    /// Writes the keys so that they expire together. The expiry time must be chosen before the first key is written, so a trial first measures how long the
    /// writing takes. The trial also makes the nodes compile the expiry code.
    /// </summary>
    /// <returns>The time at which the first key expires.</returns>
    private async Task<TimeSpan> WriteKeysInTimeAsync()
    {
        TimeSpan begun = _clock.Elapsed;
        await WriteAsync(TrialKeys, _ => TimeToLiveMin);
        TimeSpan allowed = (_clock.Elapsed - begun) * (1.25 * Keys / TrialKeys);
        for (int attempt = 1; attempt <= AttemptsMax; attempt++, allowed *= 2)
        {
            await UntilGoneAsync();
            TimeSpan writtenBy = _clock.Elapsed + allowed, firstEnd = writtenBy + PauseBeforeExpiry;
            await WriteAsync(Keys, key => _clock.Elapsed is var now && now < writtenBy ? firstEnd + (EndsWithin * (key * Stride % Keys) / Keys) - now : null);
            if (_clock.Elapsed < writtenBy) return firstEnd;
        }

        throw new TimeoutException($"In {AttemptsMax} attempts, the keys could not be written before their planned expiry.");
    }

    /// <summary>Writes the keys. Each writer stops at the first key for which the function returns no time to live.</summary>
    private Task WriteAsync(int keys, Func<int, TimeSpan?> timeToLiveOf) => Task.WhenAll(Enumerable.Range(0, Writers).Select(async writer =>
    {
        for (int key = writer; key < keys && timeToLiveOf(key) is { } timeToLive; key += Writers)
            await client.PutAsync($"{Prefix}{key:D6}", LoadCallers.Keys.Value, timeToLive);
    }));

    private async Task<long> CountAsync() => (await client.GetRangeAsync(KeyRange.Prefix(Prefix), new RangeOptions { CountOnly = true })).Count!.Value;

    private async Task UntilGoneAsync()
    {
        for (TimeSpan deadline = _clock.Elapsed + WaitTimeout; await CountAsync() is > 0 and long left; await Task.Delay(50))
        {
            if (_clock.Elapsed > deadline)
                throw new TimeoutException($"{left:N0} keys still exist about {WaitTimeout.TotalSeconds} s after they should have expired.");
        }
    }
}
