using System.Diagnostics;
using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Etcd.Measuring;

/// <summary>
/// Paced puts while 100,000 keys expire within one second, beside the same puts before those keys exist. DEngine only.
/// Keys also expire in a suspended cluster, so this case cannot be cut into short turns.
/// </summary>
internal sealed class ExpiryCase(IKeyValueClient client)
{
    private const int Keys = 100_000, TrialKeys = 10_000, Writers = 500, PacedCallers = 100, PutsPerSecond = 2000, AttemptsMax = 3;
    private const string Prefix = "expiring/";

    /// <summary>Has no divisor in common with the number of keys: they do not end in their order.</summary>
    private const long Stride = 7919;

    /// <summary>A time to live begins at the leader, a little after it was computed. The rest of the second is for that.</summary>
    private static readonly TimeSpan EndsWithin = TimeSpan.FromMilliseconds(900);

    /// <summary>The second, and a little for the last deletions.</summary>
    private static readonly TimeSpan Window = TimeSpan.FromMilliseconds(1200);

    /// <summary>Between the last of the keys and the first expiry, so that the puts do not meet the work of writing them.</summary>
    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan TimeToLiveMin = TimeSpan.FromMilliseconds(100), Patience = TimeSpan.FromSeconds(30);

    private readonly Stopwatch _clock = Stopwatch.StartNew();

    public static async Task<Sample> MeasureAsync(NodeGroup cluster, CancellationToken cancellationToken)
    {
        string leader = cluster.Endpoints[await cluster.FindLeaderAsync(cancellationToken)];
        await using DEngineClient client = Callers.OpenClient(leader);
        await using Callers callers = Callers.Connect(Api.Native, leader, PacedCallers);
        await new KeyValueTarget(client) { Keys = Callers.Keys }.FillAsync(cancellationToken);
        return await new ExpiryCase(client).RunAsync(cluster, new Scenario(Catalog.Expiry, PacedCallers, callers.Put, LoadCase.UsualKeys), cancellationToken);
    }

    private static Task<LoadResult> PaceAsync(Scenario puts, TimeSpan warmUp, CancellationToken cancellationToken) =>
        new LoadGenerator(warmUp, Window, static () => []).RunPacedAsync(puts, PutsPerSecond, cancellationToken);

    private async Task<Sample> RunAsync(NodeGroup cluster, Scenario puts, CancellationToken cancellationToken)
    {
        var others = new OthersMeter(() => cluster.ProcessorTime + Linux.ProcessorTime(Environment.ProcessId));
        LoadResult without = await PaceAsync(puts, Rest, cancellationToken);
        TimeSpan firstEnd = await WriteKeysInTimeAsync();
        long count = await CountAsync();
        if (count != Keys) throw new InvalidDataException($"{count:N0} of {Keys:N0} keys exist {(firstEnd - _clock.Elapsed).TotalSeconds:0.0} s before the first is to end.");

        LoadResult during = await PaceAsync(puts, TimeSpan.FromTicks(Math.Max(0, (firstEnd - _clock.Elapsed).Ticks)), cancellationToken);
        await UntilGoneAsync();
        var figures = new Dictionary<string, double>
        {
            [Figure.P99Ms] = during.Latencies.Percentile(99).TotalMilliseconds,
            [Figure.P99MsWithout] = without.Latencies.Percentile(99).TotalMilliseconds,
            [Figure.GoneMs] = (_clock.Elapsed - firstEnd).TotalMilliseconds,
        };
        return new Sample(cluster.Product.Label(Catalog.Expiry), figures, others.Read()) { Failed = without.Failed + during.Failed, Error = without.Error ?? during.Error };
    }

    /// <summary>The end must be chosen before the first key is written. A trial tells how long the writing takes, and has the nodes compile the expiry.</summary>
    /// <returns>When the first key ends.</returns>
    private async Task<TimeSpan> WriteKeysInTimeAsync()
    {
        TimeSpan begun = _clock.Elapsed;
        await WriteAsync(TrialKeys, _ => TimeToLiveMin);
        TimeSpan allowed = (_clock.Elapsed - begun) * (1.25 * Keys / TrialKeys);
        for (int attempt = 1; attempt <= AttemptsMax; attempt++, allowed *= 2)
        {
            await UntilGoneAsync();
            TimeSpan writtenBy = _clock.Elapsed + allowed, firstEnd = writtenBy + Rest;
            await WriteAsync(Keys, key => _clock.Elapsed is var now && now < writtenBy ? firstEnd + (EndsWithin * (key * Stride % Keys) / Keys) - now : null);
            if (_clock.Elapsed < writtenBy) return firstEnd;
        }

        throw new TimeoutException($"In {AttemptsMax} attempts the keys were not written before they were to end.");
    }

    /// <summary>Stops at the first key that gets no time to live.</summary>
    private Task WriteAsync(int keys, Func<int, TimeSpan?> timeToLiveOf) => Task.WhenAll(Enumerable.Range(0, Writers).Select(async writer =>
    {
        for (int key = writer; key < keys && timeToLiveOf(key) is { } timeToLive; key += Writers)
            await client.PutAsync($"{Prefix}{key:D6}", Callers.Keys.Value, timeToLive);
    }));

    private async Task<long> CountAsync() => (await client.GetRangeAsync(KeyRange.Prefix(Prefix), new RangeOptions { CountOnly = true })).Count!.Value;

    private async Task UntilGoneAsync()
    {
        for (TimeSpan deadline = _clock.Elapsed + Patience; await CountAsync() is > 0 and long left; await Task.Delay(50))
        {
            if (_clock.Elapsed > deadline) throw new TimeoutException($"{left:N0} keys have outlived their time by about {Patience.TotalSeconds} s.");
        }
    }
}
