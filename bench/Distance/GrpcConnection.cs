using DEngine.Bench.Etcd.Rpc;
using DEngine.Bench.Etcd.Systems;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace DEngine.Bench.Distance;

/// <summary>A connection that uses etcd's gRPC API. Its watches share one stream, as in etcd's own client.</summary>
internal sealed class GrpcConnection : IStoreConnection
{
    private readonly GrpcChannel _channel;
    private readonly KV.KVClient _store;
    private AsyncDuplexStreamingCall<WatchRequest, WatchResponse>? _watches;

    public GrpcConnection(string endpoint)
    {
        _channel = LoadCallers.OpenChannel(endpoint);
        _store = new KV.KVClient(_channel);
    }

    public Task PutAsync(byte[] key, byte[] value) => _store.PutAsync(new PutRequest { Key = Wrap(key), Value = Wrap(value) }).ResponseAsync;

    public async Task GetAsync(byte[] key, int valueBytes)
    {
        RangeResponse response = await _store.RangeAsync(new RangeRequest { Key = Wrap(key) });
        if (response.Records is not [var record] || record.Value.Length != valueBytes) throw new InvalidDataException("A get returned no value.");
    }

    public async Task WatchAsync(byte[] key, long fromRevision, int events)
    {
        AsyncDuplexStreamingCall<WatchRequest, WatchResponse> call = _watches ??= new Watch.WatchClient(_channel).Watch();
        await call.RequestStream.WriteAsync(new WatchRequest { Create = new() { Key = Wrap(key), StartRevision = fromRevision } });

        // The cancellation of the previous watch is not awaited, so its response may arrive first.
        WatchResponse created = await NextAsync();
        while (!created.Created) created = await NextAsync();
        if (created.Canceled) throw new InvalidDataException($"A watch was rejected: {created.CancelReason}");
        while (events > 0) events -= (await NextAsync()).Events.Count;
        await call.RequestStream.WriteAsync(new WatchRequest { Cancel = new() { Id = created.Id } });

        async Task<WatchResponse> NextAsync() =>
            await call.ResponseStream.MoveNext() ? call.ResponseStream.Current : throw new InvalidDataException("A watch stream ended unexpectedly.");
    }

    public ValueTask DisposeAsync()
    {
        _watches?.Dispose();
        _channel.Dispose();
        return ValueTask.CompletedTask;
    }

    private static ByteString Wrap(byte[] bytes) => UnsafeByteOperations.UnsafeWrap(bytes);
}
