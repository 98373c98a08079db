using System.Diagnostics;
using System.Text;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Service;

namespace DEngine.Load;

/// <summary>The number and size of the current keys and values, excluding history.</summary>
/// <param name="Keys">The exact number of keys in the whole store.</param>
/// <param name="Bytes">The exact size of the keys and values in the whole store.</param>
/// <param name="IsEstimate">Whether the figures for the prefixes come from a sample of the keys.</param>
/// <param name="Prefixes">The prefixes that hold the most bytes, largest first.</param>
/// <param name="Leases">The number of granted leases.</param>
/// <param name="LeasesByOwner">The lease counts of the users that have the most. Leases without an owner are listed under the empty name.</param>
internal sealed record DataSizes(
    long Keys, long Bytes, bool IsEstimate, IReadOnlyList<PrefixTally> Prefixes, int Leases = 0, Dictionary<string, int>? LeasesByOwner = null);

/// <summary>
/// Finds the prefixes that hold the most data. It walks a view of the index on a thread pool thread, so it neither delays the event loop nor reads any value.
/// Its cost is bounded in two ways: it examines a limited number of keys, and its result is cached for all callers for a while. Thread-safe.
/// </summary>
internal sealed class DataSurvey(IStore store)
{
    private const int KeysWalkedMax = 250_000, PrefixesMax = 10, OwnersMax = 50, KeysBetweenPrunings = 4096;

    /// <summary>A survey's result is cached for this many times the duration of the survey, within the limits below.</summary>
    private const int CacheTimeFactor = 50;

    private const double ShareKept = 0.002;

    private static readonly TimeSpan CacheTimeMin = TimeSpan.FromSeconds(1), CacheTimeMax = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private Task<DataSizes>? _last;
    private long _validUntilMs;

    /// <param name="root">The root of a read view that the caller holds open.</param>
    /// <param name="keysMax">The number of keys above which the store is sampled.</param>
    public static DataSizes Of(PublishedRoot root, int keysMax)
    {
        bool isEstimate = root.Count > keysMax;
        double bytesKept = ShareKept * root.LiveBytes;
        (PrefixTree tree, Tally amounts, int seen) = (new(), new(), 0);
        foreach ((Row row, double weight) in isEstimate
            ? TreeSample.Of(root.Tree, leaves: keysMax / TreeNode.Capacity)
            : TreeReader.Range(root.Tree, KeyRange.All).Select(static row => (row, 1.0)))
        {
            long bytes = (long)row.KeyLength + row.ValueLength;
            (amounts.Count, amounts.Bytes) = (weight, weight * bytes);
            tree.Add(row.KeyBytes, amounts, withKey: !isEstimate && bytes >= bytesKept);

            // Keys arrive in order, so only the prefixes of the current key can still grow.
            if (++seen % KeysBetweenPrunings == 0) tree.Prune(tally => tally.Bytes >= bytesKept, Encoding.Latin1.GetString(row.KeyBytes));
        }

        return new(
            root.Count, root.LiveBytes, isEstimate,
            [.. tree.Heaviest(static tally => tally.Bytes, PrefixesMax).OrderByDescending(static row => row.Tally.Bytes)],
            root.LeasesByOwner.Values.Sum(), root.LeasesByOwner.OrderByDescending(static owner => owner.Value).Take(OwnersMax).ToDictionary());
    }

    /// <exception cref="NotReadyException">The store has been closed.</exception>
    public Task<DataSizes> GetAsync()
    {
        lock (_gate)
        {
            if (_last is null || (_last.IsCompleted && Environment.TickCount64 >= _validUntilMs)) _last = Task.Run(Run);
            return _last;
        }
    }

    private DataSizes Run()
    {
        long start = Stopwatch.GetTimestamp();
        try
        {
            return store.Read(KeysWalkedMax, Of);
        }
        catch (ObjectDisposedException closed)
        {
            throw RequestErrors.OfUnavailableStore(closed);
        }
        finally
        {
            double restMs =
                Math.Clamp(CacheTimeFactor * Stopwatch.GetElapsedTime(start).TotalMilliseconds, CacheTimeMin.TotalMilliseconds, CacheTimeMax.TotalMilliseconds);
            lock (_gate) _validUntilMs = Environment.TickCount64 + (long)restMs;
        }
    }
}
