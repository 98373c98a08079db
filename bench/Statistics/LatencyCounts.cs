using System.Diagnostics;

namespace DEngine.Bench.Statistics;

/// <summary>
/// Counts latencies from any thread, in buckets that are each 1% wider than the previous one. The counts are cheap to send, because this class is used inside
/// the measured processes.
/// </summary>
internal sealed class LatencyCounts
{
    private const double BucketsPerE = 100;

    /// <summary>The number of buckets, which covers one nanosecond to about three hours.</summary>
    private const int Buckets = 3000;

    private readonly int[] _counts = new int[Buckets];

    /// <summary>
    /// Returns the percentile of all the latencies together, which is not the mean of each part's percentile. Returns NaN if there are no latencies.
    /// </summary>
    /// <param name="parts">Results of <see cref="Take"/>.</param>
    /// <param name="percentile">Above 0, and at most 100.</param>
    public static double PercentileMs(IEnumerable<int[]> parts, double percentile)
    {
        long[] counts = new long[Buckets];
        foreach (int[] part in parts)
        {
            for (int i = 0; i < part.Length; i += 2) counts[part[i]] += part[i + 1];
        }

        double rank = counts.Sum() * percentile / 100;
        for (int bucket = 0; bucket < Buckets; rank -= counts[bucket++])
        {
            if (counts[bucket] > 0 && rank <= counts[bucket]) return Math.Exp((bucket + (rank / counts[bucket])) / BucketsPerE) / 1e6;
        }

        return double.NaN;
    }

    /// <summary>Records the latency between two <see cref="Stopwatch"/> timestamps.</summary>
    public void Add(long begun, long ended)
    {
        double nanoseconds = Math.Max(1, (ended - begun) * (1e9 / Stopwatch.Frequency));
        Interlocked.Increment(ref _counts[Math.Min(Buckets - 1, (int)(Math.Log(nanoseconds) * BucketsPerE))]);
    }

    /// <summary>Returns the index and the count of each non-empty bucket, and clears all buckets.</summary>
    public int[] Take()
    {
        var pairs = new List<int>();
        for (int bucket = 0; bucket < Buckets; bucket++)
        {
            if (_counts[bucket] > 0) pairs.AddRange(bucket, _counts[bucket]);
        }

        Array.Clear(_counts);
        return [.. pairs];
    }
}
