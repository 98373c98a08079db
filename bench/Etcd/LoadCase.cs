namespace DEngine.Bench.Etcd;

/// <summary>
/// How callers reach a store. Etcd and Grpc use the same client, against etcd and DEngine respectively. With the last three values, the callers run in the
/// leader's process. Service uses the native client against a service on embedded nodes.
/// </summary>
internal enum Api { Etcd, Native, Http, Grpc, EtcdTls, NativeTls, GrpcTls, Service, DiskFirst, MemFirst, DotNext }

/// <summary>The operation of a load. The values from Fill to Subscribe are <see cref="Workloads.EtcdWorkload"/> operations.</summary>
internal enum LoadOperation
{
    Put, Read, Paced, Txn, Event, Watches, Page, Order,
    Fill, Crowd, FanOut, Update, Get, List, Seek, Renew, Subscribe,
    LocalEventual, LocalLease, LocalHot, LocalDictionary,
}

/// <summary>One kind of load.</summary>
internal sealed record LoadCase(Api Api, LoadOperation Operation, int Callers, int Keys = LoadCase.UsualKeys, int ValueBytes = LoadCase.UsualValueBytes)
{
    public const int UsualKeys = 20_000, UsualValueBytes = 256, PacedPerSecond = 4000;

    /// <summary>Whether the callers use the second node instead of the leader.</summary>
    public bool IsAtFollower { get; init; }

    public bool IsEmbedded => Api is Api.DiskFirst or Api.MemFirst or Api.DotNext;

    public bool IsLocal => Operation >= LoadOperation.LocalEventual;

    public bool IsWorkload => Operation is >= LoadOperation.Fill and <= LoadOperation.Subscribe;

    public bool IsOurs => Api is not (Api.Etcd or Api.EtcdTls or Api.DotNext);

    /// <summary>The name of the case, such as native-put-100, grpc-tls-get-10k, local-lease or growth-1m.</summary>
    public string Name => (IsLocal ? $"local-{$"{Operation}"["Local".Length..]}"
        : IsWorkload ? $"{Way}-{Operation}{(Operation == LoadOperation.Get ? $"-{ValueBytes / 1000}k" : "")}{(IsAtFollower ? "-follower" : "")}"
        : Keys != UsualKeys ? $"growth-{(Keys < 1_000_000 ? $"{Keys / 1000}k" : $"{Keys / 1_000_000}m")}"
        : Operation is LoadOperation.Paced or LoadOperation.Event or LoadOperation.Watches or LoadOperation.Page or LoadOperation.Order ? $"{Api}-{Operation}"
        : $"{Way}-{Operation}-{Callers}").ToLowerInvariant();

    private string Way => $"{Api}".Replace("Tls", "-tls", StringComparison.Ordinal);

    /// <summary>Returns the kind of cluster that the case needs. Cases of the same kind can run one after another on one cluster.</summary>
    public ClusterKind ClusterKind() => new(Api, Keys, ValueBytes, Operation is LoadOperation.Watches or LoadOperation.Page ? Operation : null);
}

/// <param name="Api">The API that the cluster's callers use.</param>
/// <param name="Keys">The number of keys that the cluster is filled with.</param>
/// <param name="ValueBytes">The size of each value.</param>
/// <param name="Beside">What stays open during the load, or null if nothing does.</param>
internal readonly record struct ClusterKind(Api Api, int Keys, int ValueBytes, LoadOperation? Beside);
