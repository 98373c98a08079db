using System.Text;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Limits;

/// <summary>Nodes and commands on the heap of a container of 256 MiB.</summary>
[Collection(nameof(Flood))]
[Trait("Size", "Long")]
public sealed class ContainerTests
{
    private static readonly string[] Limited = ["env", $"DOTNET_GCHeapHardLimit={192 << 20:x}"];
    private static readonly byte[] Value = new byte[20_000];

    [Fact]
    public async Task Full_nodes_reject_new_data_and_survive_overwrites_and_a_state_transfer()
    {
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 3, RealCluster.DefaultTimeouts + "[storage]\nstate_machine = 'memory'", Limited);
        int downNode = (await cluster.LeaderAsync() % 3) + 1;
        await using DEngineClient client = new(new DEngineClientOptions { Endpoints = cluster.Addresses, RequestTimeout = RealCluster.WaitLimit });
        int keys = 0;
        await Assert.ThrowsAsync<StorageFullException>(async () =>
        {
            for (; keys < 10_000; keys++) await client.PutAsync(Encoding.UTF8.GetBytes($"k{keys}"), Value);
        });
        Assert.InRange(keys * Value.Length, 50 << 20, 54 << 20);

        await cluster[downNode].KillAsync();
        await OverwriteAsync(client, keys);
        cluster.Start(downNode, Limited);
        await OverwriteAsync(client, keys);

        await using DEngineClient returned = DEngineClient.Connect(cluster.Addresses[downNode - 1]);
        await client.PutAsync("k0", "last");
        await RealCluster.UntilAsync(async () => (await returned.GetAsync("k0", Protocol.Messages.ReadConsistency.Eventual))?.ValueText == "last");
        Assert.All([1, 2, 3], node => Assert.DoesNotContain("OutOfMemory", cluster.LogOf(node), StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("paged")]
    [InlineData("faster")]
    public async Task A_store_larger_than_the_heap_is_saved_inspected_and_restored_in_that_heap(string kind)
    {
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 1, $"[storage]\nstate_machine = '{kind}'", Limited);
        await using (DEngineClient client = new(new DEngineClientOptions { Endpoints = cluster.Addresses, RequestTimeout = RealCluster.WaitLimit }))
        {
            for (int key = 0; key < 219; key++) await client.PutAsync(Encoding.UTF8.GetBytes($"k{key}"), new byte[1 << 20]);
        }

        // There are 220 keys, including the one that the readiness check wrote.
        await cluster[1].KillAsync();
        string backup = $"{cluster.DataOf(1)}.backup";

        await RunAsync("saved", "save", backup, "--data-dir", cluster.DataOf(1));
        await RunAsync("220 keys", "inspect", backup);
        await RunAsync("220 keys", "restore", backup, "--data-dir", cluster.DataOf(2));
        await RunAsync("220 keys", "restore", backup, "--data-dir", cluster.DataOf(3), "--bump-revision", "1000");
    }

    private static async Task RunAsync(string output, params string[] arguments)
    {
        using RealNode command = RealNode.Run([.. Limited, RealNode.Executable, "snapshot", .. arguments]);
        Assert.True(await command.WaitForExitAsync() == 0, command.Output);
        Assert.True(command.Output.Contains(output, StringComparison.Ordinal), command.Output);
    }

    /// <summary>Overwrites each key twice, with 16 concurrent writers.</summary>
    private static Task OverwriteAsync(DEngineClient client, int keys) => Parallel.ForAsync(
        0, 2 * keys, new ParallelOptions { MaxDegreeOfParallelism = 16 },
        async (write, token) => await client.PutAsync(Encoding.UTF8.GetBytes($"k{write % keys}"), Value, token));
}
