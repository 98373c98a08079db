using System.Diagnostics;
using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Systems;
using HdrHistogram;

namespace DEngine.Bench.Etcd.Measuring;

/// <summary>How soon a watcher hears of a put, and what watches cost a put that they do not match.</summary>
internal static class WatchCases
{
    private const int IdleWatches = 10_000;

    /// <summary>One writer puts one key. The next put leaves when both the answer and the event have come, whichever is first.</summary>
    public static async Task<Sample> MeasureEventsAsync(LoadOrder order, Callers callers)
    {
        await using Watches watch = await Watches.OpenAsync(order.Case.Api, order.Endpoint, [KeyRange.Key(Callers.Keys.Bytes[0])]);
        await TimeEventsAsync(order.WarmUp);
        var others = new OthersMeter(() => order.NodesTime() + Linux.ProcessorTime(Environment.ProcessId));
        LongHistogram latencies = await TimeEventsAsync(order.Window);
        await watch.CheckIdleAsync();
        var figures = new Dictionary<string, double>
        {
            [Figure.PerSecond] = latencies.TotalCount / order.Window.TotalSeconds,
            [Figure.P50Ms] = latencies.Percentile(50).TotalMilliseconds,
            [Figure.P99Ms] = latencies.Percentile(99).TotalMilliseconds,
        };
        return new Sample(order.Case.Name, figures, others.Read());

        async Task<LongHistogram> TimeEventsAsync(TimeSpan duration)
        {
            LongHistogram times = LatencyHistograms.Create();
            Request put = callers.Put(0);
            for (long begun = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(begun) < duration;)
            {
                long sent = Stopwatch.GetTimestamp();
                await put(0);
                long arrived = await watch.NextArrivalAsync();
                times.Add(arrived > sent ? Stopwatch.GetElapsedTime(sent, arrived) : throw new InvalidDataException("A put had two events."));
            }

            return times;
        }
    }

    /// <summary>The rate without watches is measured before and after, so that a drift of the machine cancels out.</summary>
    public static async Task<Sample> MeasureIdleWatchesAsync(LoadOrder order, Callers callers)
    {
        LoadOrder half = order with { Window = order.Window / 2 };
        Sample before = await half.MeasureAsync(callers.Put), watched;
        await using (Watches watches = await Watches.OpenAsync(order.Case.Api, order.Endpoint, Enumerable.Range(0, IdleWatches).Select(IdleRange)))
        {
            watched = await order.MeasureAsync(callers.Put);
            await watches.CheckIdleAsync();
        }

        return watched.Beside(Figure.PerSecond, Figure.PerSecondWithout, before, await half.MeasureAsync(callers.Put));
    }

    /// <summary>Keys and prefixes by turns. They lie between the written keys, so that no single comparison rules them all out.</summary>
    private static KeyRange IdleRange(int number)
    {
        string name = $"{Callers.Keys.Texts[number * Callers.Keys.Texts.Length / IdleWatches]}/";
        return number % 2 == 0 ? KeyRange.Key(name) : KeyRange.Prefix(name);
    }
}
