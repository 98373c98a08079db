using System.Text;
using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Measuring;
using DEngine.Bench.Etcd.Rpc;
using DEngine.Bench.Etcd.Systems;
using Google.Protobuf;
using Grpc.Net.Client;

namespace DEngine.Bench.Etcd.Workloads;

/// <summary>
/// Callers of etcd's API that share up to ten connections. Each caller checks its responses, so a system cannot be fast by omitting something.
/// </summary>
internal abstract class EtcdWorkload : ILoadSession
{
    private const int ConnectionsMax = 10;

    private readonly GrpcChannel[] _channels;
    private readonly KV.KVClient[] _stores;
    private TurnLoad? _load;

    protected EtcdWorkload(LoadRequest loadRequest)
    {
        Case = loadRequest.Case;
        _channels =
            [.. Enumerable.Range(0, Math.Min(ConnectionsMax, Case.Callers)).Select(_ => LoadCallers.OpenChannel(loadRequest.Endpoint, loadRequest.Tls))];
        _stores = [.. _channels.Select(channel => new KV.KVClient(channel))];
        byte[] value = new byte[Case.ValueBytes];
        new Random(0).NextBytes(value);
        Value = UnsafeByteOperations.UnsafeWrap(value);
    }

    public LoadCase Case { get; }

    /// <summary>The common prefix of all the keys that the fill writes, which sorts before them.</summary>
    protected static ByteString Prefix { get; } = ByteString.CopyFromUtf8("/registry/pods/");

    /// <summary>The end of the prefix's range, which sorts after all those keys.</summary>
    protected static ByteString PrefixEnd { get; } = ByteString.CopyFromUtf8("/registry/pods0");

    protected ByteString Value { get; }

    /// <summary>The exclusive upper bound of the random number that each request picks.</summary>
    protected virtual int Choices => Case.Keys;

    public static async Task<ILoadSession> OpenAsync(LoadRequest loadRequest)
    {
        EtcdWorkload workload = loadRequest.Case.Operation switch
        {
            LoadOperation.Fill => new Fill(loadRequest),
            LoadOperation.Crowd => new Puts(loadRequest),
            LoadOperation.FanOut => new FanOut(loadRequest),
            LoadOperation.Update => new UpdateWorkload(loadRequest),
            LoadOperation.Get => new Gets(loadRequest),
            LoadOperation.List or LoadOperation.Seek => new Pages(loadRequest),
            LoadOperation.Renew => new Renewals(loadRequest),
            LoadOperation.Subscribe => new Subscriptions(loadRequest),
            _ => throw new ArgumentOutOfRangeException(nameof(loadRequest), loadRequest.Case, "This case is not a workload."),
        };
        await workload.PrepareAsync();
        return workload;
    }

    public virtual Task<LoadOutcome> RunAsync(LoadRequest request) =>
        (_load ??= new TurnLoad(new ClusterScenario(Case.Name, Case.Callers, RequestOf, Choices))).RunAsync(request.Requests, request.FirstKey);

    /// <summary>Closes the connections, which also ends their streams.</summary>
    public ValueTask DisposeAsync()
    {
        foreach (GrpcChannel channel in _channels) channel.Dispose();
        return ValueTask.CompletedTask;
    }

    protected static ByteString KeyOf(int number) => UnsafeByteOperations.UnsafeWrap(Encoding.ASCII.GetBytes($"/registry/pods/default/pod-{number:D8}"));

    protected static void Check(bool holds, string what)
    {
        if (!holds) throw new InvalidDataException($"Unexpected response: {what}.");
    }

    protected GrpcChannel ChannelOf(int caller) => _channels[caller % _channels.Length];

    protected KV.KVClient StoreOf(int caller) => _stores[caller % _stores.Length];

    protected virtual Task PrepareAsync() => Task.CompletedTask;

    protected abstract Request RequestOf(int caller);
}
