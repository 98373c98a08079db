using DEngine.Etcd.Rpc;
using DEngine.Server.Tests.Etcd.Services;
using Grpc.Core;
using static DEngine.Server.Tests.Etcd.Services.GrpcNode;

namespace DEngine.Server.Tests.Etcd.Limits;

public sealed class LongTransactionTests
{
    private const int OperationsMax = 1000;

    [Fact]
    public async Task Every_API_accepts_a_transaction_as_long_as_the_setting_allows_and_no_longer()
    {
        GrpcNode node = new() { Configure = options => options.Limits.MaxTxnOps = OperationsMax };
        await node.InitializeAsync();
        try
        {
            string endpoint = node.Channel.Target;
            await using DEngineClient native = new(new DEngineClientOptions { Endpoints = [endpoint], TxnOperationsMax = 2000 });
            using HttpClient http = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri($"http://{endpoint}") };
            Func<string[], Task>[] frontEnds =
            [
                keys => node.Engine.Client.CommitAsync(Txn.Do(keys.Select(key => Txn.Put(key, "v")))).AsTask(),
                keys => native.CommitAsync(Txn.Do(keys.Select(key => Txn.Put(key, "v")))).AsTask(),
                keys => node.Keys.TxnAsync(
                    new TxnRequest { Success = { keys.Select(key => new RequestOp { RequestPut = new() { Key = Utf8(key) } }) } }).ResponseAsync,
                keys => PostAsync("/txn", keys.Select(key => new { put = new { key, value = "v" } })),
                keys => PostAsync("/v3/kv/txn", keys.Select(key => new { request_put = new { key = Utf8(key).ToBase64() } })),
            ];

            foreach ((int frontEnd, Func<string[], Task> write) in frontEnds.Index())
            {
                string[] keys = [.. Enumerable.Range(0, OperationsMax + 1).Select(key => $"{frontEnd}/{key}")];
                Assert.True(await Record.ExceptionAsync(() => write(keys)) is InvalidRequestException or RpcException or HttpRequestException);
                await write(keys[1..]);
                TxnResult read = await native.CommitAsync(Txn.Do(keys[..^1].Select(key => Txn.Get(key))));
                Assert.Equal([false, .. keys[1..^1].Select(_ => true)], read.Responses.Select(response => response.Entry is not null));
            }

            await Assert.ThrowsAsync<InvalidRequestException>(
                async () => await native.CommitAsync(Txn.Do(Enumerable.Repeat(Txn.Get("key"), OperationsMax + 1))));

            async Task PostAsync(string path, IEnumerable<object> success)
            {
                using HttpResponseMessage reply = await http.PostAsJsonAsync(path, new { success });
                reply.EnsureSuccessStatusCode();
            }
        }
        finally
        {
            await node.DisposeAsync();
        }
    }
}
