using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Rpc;
using DEngine.Bench.Etcd.Workloads;
using Google.Protobuf;
using Grpc.Net.Client;

namespace DEngine.Bench.Etcd.Systems;

/// <summary>The connections of a number of callers to one node, and the requests of each caller.</summary>
internal sealed class LoadCallers(Func<int, Request> put, Func<int, Request> get, Func<int, Request>? transact, Func<Task> close) : IAsyncDisposable
{
    private const int CallersPerConnection = 10;

    public static Keys Keys { get; } = KeysOf(LoadCase.UsualKeys);

    /// <summary>Connects the callers to a node. Only the native client supports a different number of keys.</summary>
    public static LoadCallers Connect(Api api, string endpoint, int callers, TlsFiles? tls = null, int keys = LoadCase.UsualKeys)
    {
        IEnumerable<int> connections = Enumerable.Range(0, (callers + CallersPerConnection - 1) / CallersPerConnection);
        return api switch
        {
            Api.Etcd or Api.Grpc or Api.EtcdTls => Grpc([.. connections.Select(_ => OpenChannel(endpoint, tls))]),
            Api.Native => Native([.. connections.Select(_ => OpenClient(endpoint))], keys == LoadCase.UsualKeys ? Keys : KeysOf(keys)),
            Api.NativeTls => Native([.. connections.Select(_ => BenchCredentials.OpenClient(endpoint, tls!))], Keys),
            Api.Service => Orders([.. connections.Select(_ => OpenClient(endpoint))]),
            Api.Http => Http(new HttpTarget([endpoint]) { Keys = Keys }),
            _ => throw new ArgumentOutOfRangeException(nameof(api), api, "Embedded callers have no connection."),
        };
    }

    public static LoadCallers Embedded(IKeyValueClient client)
    {
        var target = new KeyValueTarget(client) { Keys = Keys };
        return new LoadCallers(target.Put, target.Get, target.Transact, () => Task.CompletedTask);
    }

    /// <summary>Creates one HTTP/2 channel, which connects on its first call.</summary>
    public static GrpcChannel OpenChannel(string endpoint, TlsFiles? tls = null) => GrpcChannel.ForAddress(
        $"{(tls is null ? "http" : "https")}://{endpoint}",
        new GrpcChannelOptions { HttpHandler = new SocketsHttpHandler { UseProxy = false, SslOptions = tls?.ClientOptions() }, DisposeHttpClient = true });

    /// <summary>Creates a client that uses only one node.</summary>
    public static DEngineClient OpenClient(string endpoint) => new(new DEngineClientOptions { Endpoints = [endpoint], DiscoversMembers = false });

    public Request Put(int caller) => put(caller);

    public Request Get(int caller) => get(caller);

    /// <inheritdoc cref="KeyValueTarget.Transact"/>
    public Request Transact(int caller) => transact?.Invoke(caller) ?? throw new NotSupportedException("These callers have no transactions.");

    public async ValueTask DisposeAsync() => await close();

    private static Keys KeysOf(int count) => new(count, number => $"{number:D8}", LoadCase.UsualValueBytes, areStored: true);

    private static LoadCallers Native(DEngineClient[] clients, Keys keys)
    {
        var target = new KeyValueTarget(clients) { Keys = keys };
        return new LoadCallers(target.Put, target.Get, target.Transact, () => Task.WhenAll(clients.Select(client => client.DisposeAsync().AsTask())));
    }

    /// <summary>Creates callers whose put requests place orders with the shop service.</summary>
    private static LoadCallers Orders(DEngineClient[] clients) => new(
        caller => Shop.RequestOf(clients[caller % clients.Length].Service(Shop.Name)),
        _ => throw new NotSupportedException("These callers only place orders."), transact: null,
        () => Task.WhenAll(clients.Select(client => client.DisposeAsync().AsTask())));

    private static LoadCallers Http(HttpTarget target) => new(target.Put, target.Get, transact: null, () => Task.Run(target.Dispose));

    private static LoadCallers Grpc(GrpcChannel[] channels)
    {
        KV.KVClient[] clients = [.. channels.Select(channel => new KV.KVClient(channel))];
        ByteString value = ByteString.CopyFrom(Keys.Value);
        return new LoadCallers(
            caller => key => clients[caller % clients.Length].PutAsync(new PutRequest { Key = KeyOf(key), Value = value }).ResponseAsync,
            caller => async key =>
            {
                RangeResponse response = await clients[caller % clients.Length].RangeAsync(new RangeRequest { Key = KeyOf(key) });
                Keys.CheckRead(response.Records is [Record record] ? record.Value.Length : null);
            },
            caller => async key =>
            {
                var request = new TxnRequest
                {
                    Compares = { new Compare { Key = KeyOf(key), Target = Compare.Types.Target.Version, Result = Compare.Types.Result.Greater, Version = 0 } },
                    Success = { PutOf(key), PutOf(Keys.PartnerOf(key)) },
                };
                KeyValueTarget.CheckTransaction((await clients[caller % clients.Length].TxnAsync(request)).Succeeded);
            },
            () => Task.Run(() => Array.ForEach(channels, channel => channel.Dispose())));

        Step PutOf(int key) => new() { Put = new PutRequest { Key = KeyOf(key), Value = value } };

        static ByteString KeyOf(int key) => UnsafeByteOperations.UnsafeWrap(Keys.Bytes[key]);
    }
}
