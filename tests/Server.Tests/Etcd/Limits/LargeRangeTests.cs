using DEngine.Etcd.Rpc;
using DEngine.Protocol.KeyValue;
using DEngine.Server.Tests.Etcd.Services;
using Grpc.Core;
using static DEngine.Server.Tests.Etcd.Services.GrpcNode;

namespace DEngine.Server.Tests.Etcd.Limits;

public sealed class LargeRangeTests(GrpcNode node) : IClassFixture<GrpcNode>
{
    [Fact]
    public async Task A_delete_of_too_many_keys_says_why_it_is_refused_and_what_to_do()
    {
        foreach (int[] some in Enumerable.Range(0, StoreLimits.KeysPerRevisionMax + 1).Chunk(128 * 16))
            await Task.WhenAll(some.Chunk(128).Select(async keys => await node.Engine.Client.CommitAsync(Txn.Do(keys.Select(static key => Txn.Put($"many/{key}", ""))))));
        RangeRequest all = Prefix("many/");

        RpcException refusal = await Assert.ThrowsAsync<RpcException>(() => node.Keys.DeleteRangeAsync(new() { Key = all.Key, RangeEnd = all.RangeEnd }).ResponseAsync);

        Assert.Equal(StatusCode.InvalidArgument, refusal.StatusCode);
        Assert.Matches("^dengine: Nothing was done: .* delete 200000 keys.* delete in pieces", refusal.Status.Detail);
    }
}
