using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Large;

/// <summary>
/// Measures the memory for each key as the growth of a node's anonymous memory between two key counts with small values, so that the node's fixed memory
/// cancels out. Memory is read twice at each count: while the node is running, and after kill -9 and a restart, when the garbage and the cache from the fill
/// are gone.
/// </summary>
internal static class KeyMemoryRun
{
    /// <summary>
    /// The setting for a short log. The default would leave up to 270,000 of these values in the log and in memory, and a different number at each key count.
    /// </summary>
    public const string ShortLog = "raft.snapshot.max_log_bytes_before_snapshot=2097152";

    /// <summary>The time to wait for a snapshot or checkpoint that the last writes have triggered.</summary>
    private static readonly TimeSpan SnapshotWait = TimeSpan.FromSeconds(2);

    /// <summary>Returns the lower of the two key counts.</summary>
    public static int LowerKeyCount(int keys) => keys / 4;

    public static async Task RunAsync(Product product, int keys, DirectoryInfo data, NodeFigures figures, CancellationToken cancellationToken)
    {
        Console.WriteLine($"{figures.Name}: filling a new node with {keys:N0} keys with values of {Records.SmallValueBytes} bytes");
        using var group = new NodeGroup(product, data, 1) { StartupTimeout = TimeSpan.FromMinutes(10) };
        var ledger = WrittenKeys.OfKeys(keys, Records.SmallValueBytes);
        if (await Failures.OfAsync(group, MeasureAsync, cancellationToken) is { } failure)
            figures.Failures.Add($"the run with small values ended at {ledger.StoredKeys:N0} keys. {failure}");

        async Task MeasureAsync()
        {
            await LargeStoreClient.StartAndReadAsync(group, cancellationToken);
            (long Running, long Restarted) few = await GrowAsync(group, ledger, 0, LowerKeyCount(keys), cancellationToken);
            (long Running, long Restarted) many = await GrowAsync(group, ledger, LowerKeyCount(keys), keys, cancellationToken);
            double added = keys - LowerKeyCount(keys);
            figures.Add(NodeFigure.RunningBytesPerKey, (many.Running - few.Running) / added);
            figures.Add(NodeFigure.RestartedBytesPerKey, (many.Restarted - few.Restarted) / added);
        }
    }

    private static async Task<(long Running, long Restarted)> GrowAsync(
        NodeGroup group, WrittenKeys ledger, int first, int end, CancellationToken cancellationToken)
    {
        using (var client = new LargeStoreClient(group.Endpoints[0]))
        {
            await new BulkLoad(client, ledger).FillAsync(first, end, cancellationToken);
            await client.CompactAsync(cancellationToken);
        }

        long running = await MemoryAtRestAsync(group, cancellationToken);
        group.Kill(0);
        await LargeStoreClient.StartAndReadAsync(group, cancellationToken);
        return (running, await MemoryAtRestAsync(group, cancellationToken));
    }

    private static async Task<long> MemoryAtRestAsync(NodeGroup group, CancellationToken cancellationToken)
    {
        await Task.Delay(SnapshotWait, cancellationToken);
        long bytes = PeakMeter.AnonymousBytes(group.Nodes[0].Id);
        group.ThrowIfEnded();
        return bytes;
    }
}
