using System.Numerics;

namespace DEngine.Network.Requests;

/// <summary>
/// Counts and times the requests of one method with one outcome. The counters are striped by processor, so that threads do not contend. Thread-safe.
/// </summary>
/// <param name="method">The requests' method.</param>
/// <param name="outcome">The requests' outcome.</param>
/// <param name="status">The outcome in the front end's own protocol, which is an HTTP status or a gRPC code. It is 0 for other front ends.</param>
internal sealed class RequestSeries(RequestMethod method, RequestOutcome outcome, int status)
{
    /// <summary>The upper bounds of the buckets, from a tenth of a millisecond to ten seconds. One additional bucket has no upper bound.</summary>
    public static readonly double[] SecondsBounds = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

    /// <summary>A stripe contains the buckets, the sum of their ticks, and padding that keeps the next stripe out of its cache lines.</summary>
    private const int StripeLength = 32, TicksAt = 17;

    private static readonly long[] TickBounds = [.. SecondsBounds.Select(static seconds => (long)Math.Round(seconds * TimeSpan.TicksPerSecond))];
    private static readonly int Stripes = (int)Math.Min(16, BitOperations.RoundUpToPowerOf2((uint)Environment.ProcessorCount));

    private readonly long[] _counters = new long[Stripes * StripeLength];

    public RequestMethod Method => method;

    public RequestOutcome Outcome => outcome;

    public int Status => status;

    public long Count => Enumerable.Range(0, TicksAt).Sum(CountIn);

    public double Seconds => (double)CountIn(TicksAt) / TimeSpan.TicksPerSecond;

    /// <summary>Returns the number of requests in a bucket. The counts are not cumulative.</summary>
    public long CountIn(int bucket)
    {
        long sum = 0;
        for (int at = bucket; at < _counters.Length; at += StripeLength) sum += Volatile.Read(ref _counters[at]);
        return sum;
    }

    /// <returns>The new value of the counter that was incremented.</returns>
    public long Add(long ticks)
    {
        int stripe = (Thread.GetCurrentProcessorId() & (Stripes - 1)) * StripeLength, bucket = 0;
        if (ticks > 0)
        {
            long[] bounds = TickBounds;
            while (bucket < bounds.Length && ticks > bounds[bucket]) bucket++;
            Interlocked.Add(ref _counters[stripe + TicksAt], ticks);
        }

        return Interlocked.Increment(ref _counters[stripe + bucket]);
    }
}
