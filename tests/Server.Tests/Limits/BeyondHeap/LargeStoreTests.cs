using System.Globalization;
using DEngine.Etcd.Rpc;
using DEngine.Server.Tests.Etcd.Admin;
using DEngine.Server.Tests.Etcd.Services;
using DEngine.Server.Tests.Processes;
using Grpc.Core;
using static DEngine.Server.Tests.Limits.BeyondHeap.LargeStore;

namespace DEngine.Server.Tests.Limits.BeyondHeap;

/// <summary>Neither a node nor a command needs memory in proportion to the values of the store.</summary>
[Collection(nameof(Flood))]
[Trait("Size", "Long")]
public sealed class LargeStoreTests(LargeStore store) : IClassFixture<LargeStore>
{
    private static readonly string[] Command = [.. WithHeapOf(128), RealNode.Executable];

    [Fact]
    public async Task A_running_node_is_saved_and_hashed()
    {
        using ScratchDirectory directory = new();
        Maintenance.MaintenanceClient maintenance = new(store.Channel);
        using AsyncServerStreamingCall<SnapshotResponse> backup = maintenance.Snapshot(new SnapshotRequest(), deadline: GrpcNode.Deadline);
        long bytes = 0;

        await foreach (SnapshotResponse part in backup.ResponseStream.ReadAllAsync()) bytes += part.Blob.Length;
        string output = await RunAsync([.. Command, "snapshot", "save", Path.Combine(directory.Path, "backup"), "--endpoints", store.Cluster.Endpoints]);

        Assert.True(bytes > Keys * ValueBytes);
        Assert.Contains("saved everything", output, StringComparison.Ordinal);
        Assert.Equal((await maintenance.HashAsync(new HashRequest())).Hash, (await maintenance.HashKVAsync(new HashKVRequest())).Hash);
        Assert.True((await maintenance.StatusAsync(new StatusRequest())).DbSize > Keys * ValueBytes);
    }

    /// <summary>The node stands in for etcd. It also holds the key that the readiness check wrote.</summary>
    [Fact]
    public async Task An_import_takes_more_values_than_its_heap_holds_and_leaves_only_the_backup()
    {
        using ScratchDirectory directory = new();
        string backup = Path.Combine(directory.Path, "etcd.snap");

        string output = await RunAsync([.. Command, "import", "--from-etcd", store.Cluster.Endpoints, backup]);

        Assert.Contains($"imported {Keys + 1} keys", output, StringComparison.Ordinal);
        Assert.Equal([backup], Directory.GetFileSystemEntries(directory.Path));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Get_prints_a_prefix_that_is_larger_than_its_heap(bool asJson)
    {
        string[] get = [.. Command, "get", Prefix, "--prefix", "--endpoints", store.Cluster.Endpoints, .. asJson ? (string[])["--json"] : []];

        string bytes = await RunAsync(["bash", "-o", "pipefail", "-c", "\"$@\" | wc -c", "bash", .. get]);

        Assert.InRange(long.Parse(bytes, CultureInfo.InvariantCulture), Keys * ValueBytes, Keys * (ValueBytes + 200));
    }

    [Theory]
    [InlineData("Key", true)]
    [InlineData("Mod", true)]
    [InlineData("Value", false)]
    public async Task A_range_with_a_limit_that_fits_is_returned_in_the_requested_order(string order, bool descends)
    {
        RangeRequest range = GrpcNode.Prefix(Prefix);
        (range.SortTarget, range.Limit) = (Enum.Parse<RangeRequest.Types.SortTarget>(order), 8);
        if (descends) range.SortOrder = RangeRequest.Types.SortOrder.Descend;

        RangeResponse response = await store.Client.RangeAsync(range, deadline: GrpcNode.Deadline);

        Assert.Equal((true, Keys), (response.More, response.Count));
        Assert.Equal(
            Enumerable.Range(0, 8).Select(i => descends ? Keys - 1 - i : i).Select(static number => (KeyOf(number), ValueOf(number))),
            response.Kvs.Select(static entry => (entry.Key.ToStringUtf8(), entry.Value.ToStringUtf8())));
    }
}
