using System.Diagnostics;
using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Etcd.Measuring;

/// <summary>Paced puts while 100,000 keys expire within one second, beside the same puts before those keys exist. DEngine only.</summary>
internal sealed class ExpiryCase(IKeyValueClient client)
{
    private const int Keys = 100_000, TrialKeys = 10_000, Writers = 500, PutsPerSecond = 2000, AttemptsMax = 3;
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

    public static async Task<Sample> MeasureAsync(LoadOrder order, Callers callers)
    {
        await using DEngineClient client = Callers.OpenClient(order.Endpoint);
        return await new ExpiryCase(client).RunAsync(order with { PerSecond = PutsPerSecond, Window = Window }, callers);
    }

    private async Task<Sample> RunAsync(LoadOrder paced, Callers callers)
    {
        Sample without = await paced.MeasureAsync(callers.Put);
        TimeSpan firstEnd = await WriteKeysInTimeAsync();
        long count = await CountAsync();
        if (count != Keys) throw new InvalidDataException($"{count:N0} of {Keys:N0} keys exist {(firstEnd - _clock.Elapsed).TotalSeconds:0.0} s before the first is to end.");

        Sample during = await (paced with { WarmUp = TimeSpan.FromTicks(Math.Max(0, (firstEnd - _clock.Elapsed).Ticks)) }).MeasureAsync(callers.Put);
        await UntilGoneAsync();
        return during.Beside(Figure.P99Ms, Figure.P99MsWithout, without).With(Figure.GoneMs, (_clock.Elapsed - firstEnd).TotalMilliseconds);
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
