using System.Security.Cryptography;
using System.Text.Json;
using DEngine.Configuration;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Etcd.Admin;

/// <summary>etcd's services Cluster and Maintenance.</summary>
public sealed class MaintenanceTests(GatewayNode node) : IClassFixture<GatewayNode>
{
    [Theory]
    [InlineData("cluster/member/remove", "{'ID':9}", "etcdserver: member not found")]
    [InlineData("cluster/member/remove", "{'ID':4294967297}", "etcdserver: member not found")]
    [InlineData("cluster/member/remove", "{'ID':1}", "dengine: Too few voters")]
    [InlineData("cluster/member/promote", "{'ID':1}", "etcdserver: can only promote a learner member")]
    [InlineData("cluster/member/update", "{'ID':9,'peerURLs':['http://SELF']}", "etcdserver: member not found")]
    [InlineData("cluster/member/add", "{'peerURLs':['SELF']}", "etcdserver: given member URLs are invalid")]
    [InlineData("cluster/member/add", "{'peerURLs':['http://SELF']}", "etcdserver: Peer URLs already exists")]
    [InlineData("maintenance/transfer-leadership", "{'targetID':9}", "etcdserver: bad leader transferee")]
    [InlineData("maintenance/hashkv", "{'revision':99999}", "etcdserver: mvcc: required revision is a future revision")]
    public async Task A_rejection_has_etcds_message_where_there_is_one(string path, string json, string text) =>
        Assert.StartsWith(
            text, await node.Gateway.RejectionAsync(path, json.Replace("SELF", node.Address, StringComparison.Ordinal)), StringComparison.Ordinal);

    [Fact]
    public async Task A_hash_changes_with_the_keys_and_stays_for_its_revision()
    {
        long first = await node.Engine.Client.PutAsync("hashed", "1");
        uint before = await HashAsync(node.Gateway, 0);
        _ = await node.Engine.Client.PutAsync("hashed", "2");

        Assert.NotEqual(before, await HashAsync(node.Gateway, 0));
        Assert.Equal(before, await HashAsync(node.Gateway, first));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1000)]
    public async Task A_snapshot_has_the_checksum_that_etcdctl_expects_and_is_also_a_backup(long bump)
    {
        byte[] value = RandomNumberGenerator.GetBytes(100_000);
        _ = await node.Engine.Client.PutAsync("saved"u8.ToArray(), value);

        byte[] file = [.. (await node.Gateway.PostAsync("/v3/maintenance/snapshot")).Body.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .SelectMany(line => JsonSerializer.Deserialize<JsonElement>(line).GetProperty("result").GetProperty("blob").GetBytesFromBase64())];

        Assert.Equal(32, file.Length % 512);
        Assert.Equal(SHA256.HashData(file.AsSpan(..^32)), file[^32..]);
        using ScratchDirectory directory = new();
        _ = await Assert.ThrowsAsync<InvalidDataException>(() => EmbeddedEngine.RestoreSnapshotAsync(new MemoryStream(file[..^1]), directory.Path, 1));
        _ = await Assert.ThrowsAsync<InvalidDataException>(() => EmbeddedEngine.RestoreSnapshotAsync(new MemoryStream([.. file, 0]), directory.Path, 1));
        _ = await EmbeddedEngine.RestoreSnapshotAsync(new MemoryStream(file), directory.Path, 1, services: null, bump);
        await using EmbeddedEngine restored = await EmbeddedEngine.StartInDirectoryAsync(directory.Path);
        Assert.Equal(value, (await restored.Client.GetAsync("saved"))?.Value.ToArray());
    }

    [Fact]
    public async Task A_running_node_is_added_promoted_made_leader_and_outlives_the_removal_of_the_first()
    {
        await using EmbeddedTestCluster cluster = await GatewayClient.StartClusterAsync(1);
        using ScratchDirectory directory = new();
        string address = $"127.0.0.1:{FreePorts.Take(1)[0]}", add = $"{{'peerURLs':['http://{address}'],'isLearner':true}}";
        using GatewayClient first = new(cluster.Endpoints[0]), second = new(address);
        long revision = await cluster[1].Client.PutAsync("key", "value");
        Assert.Contains("a node must be running before it is added", await first.RejectionAsync("cluster/member/add", add), StringComparison.Ordinal);

        ClusterMember learner = new() { Id = 26, Address = address, Role = MemberRole.Learner, Status = MemberStatus.Active };
        DEngineOptions options = new()
        {
            Cluster =
            {
                NodeId = 26,
                ListenAddress = address,
                DbRootDir = directory.Path,
                InitialCluster = [new() { Id = 1, Address = cluster.Endpoints[0] }, learner],
            },
        };
        await using EmbeddedEngine joining = await EmbeddedEngine.StartAsync(options, new EngineServices().WithEtcdApi());
        _ = await joining.WaitReadyAsync().WaitAsync(GatewayClient.WaitLimit);
        _ = await first.CallAsync("cluster/member/remove", "{'ID':26}");
        Assert.Equal(
            $"{{'ID':'26','name':'node26','peerURLs':['http://{address}'],'clientURLs':['http://{address}'],'isLearner':true}}",
            (await first.CallAsync("cluster/member/add", add)).GetProperty("member").GetRawText().Replace('"', '\''));
        await RealCluster.UntilAsync(async () => (await first.PostAsync("/v3/cluster/member/promote", "{'ID':26}")).Code == 200);

        Assert.Equal("etcdserver: not leader", await second.RejectionAsync("maintenance/transfer-leadership", "{'targetID':26}"));
        _ = await first.CallAsync("maintenance/transfer-leadership", "{'targetID':26}");
        Assert.Equal("26", (await second.CallAsync("maintenance/status")).GetProperty("leader").GetString());
        Assert.Equal(await HashAsync(first, revision), await HashAsync(second, revision));
        _ = await second.CallAsync("cluster/member/remove", "{'ID':1}");
        Assert.Equal(
            "26", Assert.Single((await second.CallAsync("cluster/member/list")).GetProperty("members").EnumerateArray()).GetProperty("ID").GetString());
        await RealCluster.UntilAsync(async () => (await first.GetAsync("/health")).Code == 503);
        Assert.Equal((200, 200), ((await first.GetAsync("/livez")).Code, (await second.GetAsync("/health")).Code));
    }

    private static async Task<uint> HashAsync(GatewayClient gateway, long revision) =>
        (await gateway.CallAsync("maintenance/hashkv", $"{{'revision':{revision}}}")).GetProperty("hash").GetUInt32();
}
