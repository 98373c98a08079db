using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Rpc;
using Google.Protobuf;
using Grpc.Net.Client;

namespace DEngine.Bench.Etcd.Systems;

/// <summary>The connections of a number of callers to one node, and the put and the linearizable read of each caller.</summary>
internal sealed class Callers(Func<int, Request> put, Func<int, Request> get, Func<Task> close) : IAsyncDisposable
{
    private const int CallersPerConnection = 10;

    public static Keys Keys { get; } = new(20_000, number => $"{number:D8}", valueBytes: 256, areStored: true);

    public static Callers Connect(Api api, string endpoint, int callers)
    {
        IEnumerable<int> connections = Enumerable.Range(0, (callers + CallersPerConnection - 1) / CallersPerConnection);
        return api switch
        {
            Api.Etcd => Grpc([.. connections.Select(_ => OpenChannel(endpoint))]),
            Api.Native => Native(
                [.. connections.Select(_ => new DEngineClient(new DEngineClientOptions { Endpoints = [endpoint], DiscoversMembers = false }))]),
            Api.Http => Http(new HttpTarget([endpoint]) { Keys = Keys }),
            _ => throw new ArgumentOutOfRangeException(nameof(api), api, "Embedded callers have no connection."),
        };
    }

    public static Callers Embedded(IKeyValueClient client)
    {
        var target = new KeyValueTarget(client) { Keys = Keys };
        return new Callers(target.Put, target.Get, () => Task.CompletedTask);
    }

    /// <summary>One HTTP/2 connection, opened by the first call.</summary>
    public static GrpcChannel OpenChannel(string endpoint) => GrpcChannel.ForAddress(
        $"http://{endpoint}", new GrpcChannelOptions { HttpHandler = new SocketsHttpHandler { UseProxy = false }, DisposeHttpClient = true });

    public Request Put(int caller) => put(caller);

    public Request Get(int caller) => get(caller);

    public async ValueTask DisposeAsync() => await close();

    private static Callers Native(DEngineClient[] clients)
    {
        var target = new KeyValueTarget(clients) { Keys = Keys };
        return new Callers(target.Put, target.Get, () => Task.WhenAll(clients.Select(client => client.DisposeAsync().AsTask())));
    }

    private static Callers Http(HttpTarget target) => new(target.Put, target.Get, () => Task.Run(target.Dispose));

    private static Callers Grpc(GrpcChannel[] channels)
    {
        KV.KVClient[] clients = [.. channels.Select(channel => new KV.KVClient(channel))];
        ByteString value = ByteString.CopyFrom(Keys.Value);
        return new Callers(
            caller => key => clients[caller % clients.Length].PutAsync(new PutRequest { Key = KeyOf(key), Value = value }).ResponseAsync,
            caller => async key =>
            {
                RangeResponse response = await clients[caller % clients.Length].RangeAsync(new RangeRequest { Key = KeyOf(key) });
                Keys.CheckRead(response.Records is [Record record] ? record.Value.Length : null);
            },
            () => Task.Run(() => Array.ForEach(channels, channel => channel.Dispose())));

        static ByteString KeyOf(int key) => UnsafeByteOperations.UnsafeWrap(Keys.Bytes[key]);
    }
}
