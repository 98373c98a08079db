using System.Diagnostics;
using System.Text;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Service;

namespace DEngine.Load;

/// <summary>The keys and values that exist, without history.</summary>
/// <param name="Keys">Of the whole store, exactly.</param>
/// <param name="Bytes">Of the whole store, exactly.</param>
/// <param name="IsEstimate">The prefixes' figures come from a sample of the keys.</param>
/// <param name="Prefixes">Those that hold most bytes, the largest first.</param>
/// <param name="Leases">That have been granted.</param>
/// <param name="LeasesByOwner">Of the users that have most. The empty name has those without an owner.</param>
internal sealed record DataSizes(long Keys, long Bytes, bool IsEstimate, IReadOnlyList<PrefixTally> Prefixes, int Leases = 0, Dictionary<string, int>? LeasesByOwner = null);

/// <summary>
/// Finds the prefixes that hold most data. It walks a view of the index on a thread of the pool, so it neither holds up the loop nor reads a value. Its cost is
/// bounded twice: it looks at a limited number of keys, and its result serves all who ask for a while. Any thread.
/// </summary>
internal sealed class DataSurvey(IStore store)
{
    private const int KeysWalkedMax = 250_000, PrefixesMax = 10, OwnersMax = 50, KeysBetweenPrunings = 4096;

    /// <summary>A survey is repeated after so many times its duration, within the limits below.</summary>
    private const int RestPerWork = 50;

    private const double ShareKept = 0.002;

    private static readonly TimeSpan RestMin = TimeSpan.FromSeconds(1), RestMax = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private Task<DataSizes>? _last;
    private long _validUntilMs;

    /// <param name="root">Of a view that is held.</param>
    /// <param name="keysMax">A larger store is sampled.</param>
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

            // Keys come in order, so only the prefixes of this one can still grow.
            if (++seen % KeysBetweenPrunings == 0) tree.Prune(tally => tally.Bytes >= bytesKept, Encoding.Latin1.GetString(row.KeyBytes));
        }

        return new(
            root.Count, root.LiveBytes, isEstimate, [.. tree.Heaviest(static tally => tally.Bytes, PrefixesMax).OrderByDescending(static row => row.Tally.Bytes)],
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
            double restMs = Math.Clamp(RestPerWork * Stopwatch.GetElapsedTime(start).TotalMilliseconds, RestMin.TotalMilliseconds, RestMax.TotalMilliseconds);
            lock (_gate) _validUntilMs = Environment.TickCount64 + (long)restMs;
        }
    }
}
