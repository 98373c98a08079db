using System.Diagnostics;
using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Large;

/// <summary>One node is filled, overwritten, killed, started and verified. After a refusal, what it has acknowledged is still verified.</summary>
internal sealed class SingleNodeRun(NodeGroup group, Ledger ledger, NodeFigures figures)
{
    /// <summary>Three times the data, with a compaction after each quarter of the data.</summary>
    private const int OverwrittenQuarters = 12;

    public static async Task RunAsync(Product product, int dataMb, DirectoryInfo data, NodeFigures figures, CancellationToken cancellationToken)
    {
        using var group = new NodeGroup(product, data, 1) { Patience = TimeSpan.FromMinutes(10) };
        var run = new SingleNodeRun(group, Ledger.OfLargeValues(dataMb), figures);
        if (await Failures.OfAsync(group, () => run.MeasureAsync(cancellationToken), cancellationToken) is { } failure) figures.Failures.Add(failure);
    }

    private async Task MeasureAsync(CancellationToken cancellationToken)
    {
        using PeakMeter disk = PeakMeter.OfDisk(group.Root);
        await StoreClient.StartAndReadAsync(group, cancellationToken);
        string? refusal = await Failures.OfAsync(group, () => WriteAsync(cancellationToken), cancellationToken);
        double liveBytes = (double)ledger.StoredKeys * ledger.RecordBytes;
        if (refusal is not null) figures.Failures.Add($"writes ended with {liveBytes / 1e6:N0} MB stored, after {ledger.Puts:N0} puts. {refusal}");
        await RestartAndVerifyAsync(cancellationToken);
        figures.ServedMb = liveBytes / 1e6;
        if (liveBytes > 0) figures.DiskOverLiveData = disk.Take() / liveBytes;
    }

    private async Task WriteAsync(CancellationToken cancellationToken)
    {
        int process = group.Nodes[0].Id;
        using PeakMeter memory = PeakMeter.OfMemory(process);
        using var client = new StoreClient(group.Endpoints[0]);
        var load = new BulkLoad(client, ledger);
        try
        {
            Announce($"filling {ledger.Keys:N0} keys");
            var clock = Stopwatch.StartNew();
            await load.FillAsync(0, ledger.Keys, cancellationToken);
            figures.FillPutsPerSecond = ledger.Keys / clock.Elapsed.TotalSeconds;

            Announce("overwriting three times as much");
            clock.Restart();
            for (int quarter = 0; quarter < OverwrittenQuarters; quarter++)
            {
                await load.OverwriteAsync(ledger.Keys / 4, cancellationToken);
                await client.CompactAsync(cancellationToken);
            }

            figures.OverwritePutsPerSecond = (ledger.Puts - ledger.Keys) / clock.Elapsed.TotalSeconds;
        }
        finally
        {
            double? bytesPut = ledger.Puts > 0 ? ledger.Puts * ledger.RecordBytes : null;
            figures.WrittenPerBytePut = Linux.ProcessFigure(process, "io", "write_bytes:") / bytesPut;
            figures.PassedPerBytePut = Linux.ProcessFigure(process, "io", "wchar:") / bytesPut;
            figures.WritingMemoryMb = memory.Take() / 1e6;
            figures.Retries = client.Retries;
        }
    }

    private async Task RestartAndVerifyAsync(CancellationToken cancellationToken)
    {
        Announce("kill -9, start, and a read of every key");
        group.Kill(0);
        var clock = Stopwatch.StartNew();
        group.Launch();
        using PeakMeter memory = PeakMeter.OfMemory(group.Nodes[0].Id);
        await StoreClient.StartAndReadAsync(group, cancellationToken);
        figures.StartMs = clock.Elapsed.TotalMilliseconds;

        using var client = new StoreClient(group.Endpoints[0]);
        await new BulkLoad(client, ledger).VerifyAsync(cancellationToken);
        figures.RestartedMemoryMb = memory.Take() / 1e6;
    }

    private void Announce(string text) => Console.WriteLine($"{figures.Product}: {text}");
}
