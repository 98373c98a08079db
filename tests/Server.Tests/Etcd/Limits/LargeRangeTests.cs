using DEngine.Etcd.Rpc;
using DEngine.Protocol.KeyValue;
using DEngine.Server.Tests.Etcd.Services;
using Grpc.Core;
using Grpc.Net.Client;
using static DEngine.Server.Tests.Etcd.Services.GrpcNode;

namespace DEngine.Server.Tests.Etcd.Limits;

public sealed class LargeRangeTests(GrpcNode node) : IClassFixture<GrpcNode>
{
    [Fact]
    public async Task A_delete_of_too_many_keys_is_rejected_with_the_reason_and_advice()
    {
        foreach (int[] some in Enumerable.Range(0, StoreLimits.KeysPerRevisionMax + 1).Chunk(128 * 16))
            await Task.WhenAll(
                some.Chunk(128).Select(async keys => await node.Engine.Client.CommitAsync(Txn.Do(keys.Select(static key => Txn.Put($"many/{key}", ""))))));
        RangeRequest all = Prefix("many/");

        RpcException rejection =
            await Assert.ThrowsAsync<RpcException>(() => node.Keys.DeleteRangeAsync(new() { Key = all.Key, RangeEnd = all.RangeEnd }).ResponseAsync);

        Assert.Equal(StatusCode.InvalidArgument, rejection.StatusCode);
        Assert.Matches(
            "^dengine: The request affects too many keys.* delete at most 200000 keys.* Nothing was done.* delete in batches", rejection.Status.Detail);
    }

    [Fact]
    public async Task A_range_continues_after_a_value_that_is_longer_than_a_page()
    {
        GrpcNode large = new() { Configure = options => options.Limits.MaxValueBytes = StoreLimits.PageBytesMax };
        await large.InitializeAsync();
        try
        {
            await large.PutAsync("p/a", "short");
            await large.Engine.Client.PutAsync("p/b", new byte[StoreLimits.PageBytesMax]);
            await large.PutAsync("p/c", "short");
            using GrpcChannel channel = GrpcChannel.ForAddress($"http://{large.Channel.Target}",
                new() { MaxReceiveMessageSize = null, HttpHandler = new SocketsHttpHandler { UseProxy = false } });

            RangeResponse range = await new KV.KVClient(channel).RangeAsync(Prefix("p/"), deadline: Deadline);

            Assert.Equal(["p/a", "p/b", "p/c"], range.Kvs.Select(static entry => entry.Key.ToStringUtf8()));
            Assert.False(range.More);
        }
        finally
        {
            await large.DisposeAsync();
        }
    }
}
