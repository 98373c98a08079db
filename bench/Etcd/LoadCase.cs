namespace DEngine.Bench.Etcd;

/// <summary>
/// How callers reach a store. Etcd and Grpc are one client, at etcd and at DEngine. With the last three they run in the leader's process. Service is the native
/// client at a service of embedded nodes.
/// </summary>
internal enum Api { Etcd, Native, Http, Grpc, EtcdTls, NativeTls, GrpcTls, Service, DiskFirst, MemFirst, DotNext }

/// <summary>Those from Fill to Subscribe are the <see cref="Workloads.EtcdWorkload"/>s.</summary>
internal enum Operation
{
    Put, Read, Paced, Txn, Event, Watches, Page, Order,
    Fill, Crowd, FanOut, Update, Get, List, Seek, Renew, Subscribe,
    LocalEventual, LocalLease, LocalHot, LocalDictionary,
}

/// <summary>One kind of load.</summary>
internal sealed record LoadCase(Api Api, Operation Operation, int Callers, int Keys = LoadCase.UsualKeys, int ValueBytes = LoadCase.UsualValueBytes)
{
    public const int UsualKeys = 20_000, UsualValueBytes = 256, PacedPerSecond = 4000;

    /// <summary>The callers ask the second node, and not the leader.</summary>
    public bool IsAtFollower { get; init; }

    public bool IsEmbedded => Api is Api.DiskFirst or Api.MemFirst or Api.DotNext;

    public bool IsLocal => Operation >= Operation.LocalEventual;

    public bool IsWorkload => Operation is >= Operation.Fill and <= Operation.Subscribe;

    public bool IsOurs => Api is not (Api.Etcd or Api.EtcdTls or Api.DotNext);

    /// <summary>Such as native-put-100, grpc-tls-get-10k, local-lease or growth-1m.</summary>
    public string Name => (IsLocal ? $"local-{$"{Operation}"["Local".Length..]}"
        : IsWorkload ? $"{Way}-{Operation}{(Operation == Operation.Get ? $"-{ValueBytes / 1000}k" : "")}{(IsAtFollower ? "-follower" : "")}"
        : Keys != UsualKeys ? $"growth-{(Keys < 1_000_000 ? $"{Keys / 1000}k" : $"{Keys / 1_000_000}m")}"
        : Operation is Operation.Paced or Operation.Event or Operation.Watches or Operation.Page or Operation.Order ? $"{Api}-{Operation}"
        : $"{Way}-{Operation}-{Callers}").ToLowerInvariant();

    private string Way => $"{Api}".Replace("Tls", "-tls", StringComparison.Ordinal);

    /// <summary>Cases for which this is equal can follow each other on one cluster.</summary>
    public ClusterKind ClusterKind() => new(Api, Keys, ValueBytes, Operation is Operation.Watches or Operation.Page ? Operation : null);
}

/// <param name="Api">Of its callers.</param>
/// <param name="Keys">That it is filled with.</param>
/// <param name="ValueBytes">Of each.</param>
/// <param name="Beside">What stays open beside the load; null: nothing.</param>
internal readonly record struct ClusterKind(Api Api, int Keys, int ValueBytes, Operation? Beside);
