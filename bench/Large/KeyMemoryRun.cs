using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Large;

/// <summary>
/// The memory for each key, as the growth of a node's anonymous memory between two counts of keys with small values, so that its fixed memory cancels out.
/// It is read twice at each count: while running, and after kill -9 and a start, when the garbage and the cache that the fill left are gone.
/// </summary>
internal static class KeyMemoryRun
{
    /// <summary>The default leaves up to 270,000 of these values in the log and in memory, and another number at each count.</summary>
    public const string ShortLog = "raft.snapshot.max_log_bytes_before_snapshot=2097152";

    /// <summary>For a snapshot or checkpoint that the last writes have begun.</summary>
    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(2);

    /// <summary>The lower of the two counts.</summary>
    public static int Few(int keys) => keys / 4;

    public static async Task RunAsync(Product product, int keys, DirectoryInfo data, NodeFigures figures, CancellationToken cancellationToken)
    {
        Console.WriteLine($"{figures.Name}: filling a new node with {keys:N0} keys with values of {Records.SmallValueBytes} bytes");
        using var group = new NodeGroup(product, data, 1) { Patience = TimeSpan.FromMinutes(10) };
        var ledger = Ledger.OfKeys(keys, Records.SmallValueBytes);
        if (await Failures.OfAsync(group, MeasureAsync, cancellationToken) is { } failure)
            figures.Failures.Add($"the run with small values ended at {ledger.StoredKeys:N0} keys. {failure}");

        async Task MeasureAsync()
        {
            await StoreClient.StartAndReadAsync(group, cancellationToken);
            (long Running, long Restarted) few = await GrowAsync(group, ledger, 0, Few(keys), cancellationToken);
            (long Running, long Restarted) many = await GrowAsync(group, ledger, Few(keys), keys, cancellationToken);
            double added = keys - Few(keys);
            figures.Add(NodeFigure.RunningBytesPerKey, (many.Running - few.Running) / added);
            figures.Add(NodeFigure.RestartedBytesPerKey, (many.Restarted - few.Restarted) / added);
        }
    }

    private static async Task<(long Running, long Restarted)> GrowAsync(NodeGroup group, Ledger ledger, int first, int end, CancellationToken cancellationToken)
    {
        using (var client = new StoreClient(group.Endpoints[0]))
        {
            await new BulkLoad(client, ledger).FillAsync(first, end, cancellationToken);
            await client.CompactAsync(cancellationToken);
        }

        long running = await MemoryAtRestAsync(group, cancellationToken);
        group.Kill(0);
        await StoreClient.StartAndReadAsync(group, cancellationToken);
        return (running, await MemoryAtRestAsync(group, cancellationToken));
    }

    private static async Task<long> MemoryAtRestAsync(NodeGroup group, CancellationToken cancellationToken)
    {
        await Task.Delay(Rest, cancellationToken);
        long bytes = PeakMeter.AnonymousBytes(group.Nodes[0].Id);
        group.ThrowIfEnded();
        return bytes;
    }
}
