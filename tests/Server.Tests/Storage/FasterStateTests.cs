using System.Globalization;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Storage;

/// <summary>The disk usage of a real node that keeps its values on FASTER (S3).</summary>
public sealed class FasterStateTests
{
    private const string Faster = "[storage]\nstate_machine = 'faster'\n";
    private const string LittleMemory = Faster + "faster_memory_bytes = 5000000\nfaster_index_bytes = 100000\nfaster_garbage_bytes = 5000000";

    private static readonly byte[] Value = new byte[1 << 20];

    [SmallDiskFact]
    [Trait("Size", "Long")]
    public async Task One_hot_key_does_not_fill_a_small_disk()
    {
        using RealCluster cluster = new(Faster, nodes: 1);
        cluster.Start(1, new SmallDisk(cluster.MakeDataOf(1), megabytes: 667).Around());
        await using DEngineClient client = await cluster.ConnectAsync();

        // The node keeps the last second's history even on a low disk, and every snapshot contains it. The rate is limited so that this history fits.
        using PeriodicTimer pace = new(TimeSpan.FromMilliseconds(15));
        for (int i = 0; i < 800 && await pace.WaitForNextTickAsync(); i++) await client.PutAsync("hot"u8.ToArray(), Value);

        await RealCluster.UntilAsync(async () =>
            await client.PutAsync("hot"u8.ToArray(), Value) > 0 && FilesOfValues($"/proc/{cluster[1].Id}/root{cluster.DataOf(1)}").Length <= 3);
        Assert.False(cluster.HasLogged(1, "The disk is full"), cluster.LogOf(1));
    }

    [Fact]
    public async Task A_scan_reads_only_the_values_of_its_page()
    {
        if (!OperatingSystem.IsLinux()) return;
        using RealCluster cluster = new(LittleMemory + "\nscrub_mb_per_second = 0", nodes: 1);
        cluster.Start(1);
        await using DEngineClient client = await cluster.ConnectAsync();
        for (byte key = 1; key <= 30; key++) await client.PutAsync(new[] { key }, Value);
        long before = BytesRead(cluster[1]);
        ScanPage page = await client.ScanAsync("", limit: 10_000);
        Assert.InRange(page.Entries.Count, 1, 4);
        Assert.Equal(page.Entries.Count, (BytesRead(cluster[1]) - before) / Value.Length);
    }

    [Fact]
    public async Task Value_files_are_deleted_when_the_state_is_switched_back_to_memory()
    {
        using RealCluster cluster = new(LittleMemory, nodes: 1);
        cluster.Start(1);
        await using (DEngineClient client = await cluster.ConnectAsync())
        {
            for (byte key = 1; key <= 8; key++) await client.PutAsync(new[] { key }, Value);
        }

        await cluster[1].KillAsync();
        Assert.NotEmpty(FilesOfValues(cluster.DataOf(1)));
        using RealNode again = RealNode.Override(cluster.Configure(1), ["storage.state_machine=memory"]);
        await cluster.LeaderAsync();
        Assert.Empty(FilesOfValues(cluster.DataOf(1)));
    }

    private static string[] FilesOfValues(string data) => Directory.GetFiles(data, "values-*", SearchOption.AllDirectories);

    private static long BytesRead(RealNode node) => long.Parse(File.ReadLines($"/proc/{node.Id}/io").First()["rchar:".Length..], CultureInfo.InvariantCulture);
}
