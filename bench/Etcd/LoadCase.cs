namespace DEngine.Bench.Etcd;

/// <summary>How callers reach a store. Etcd and Grpc are one client, at etcd and at DEngine. With the last three they run in the leader's process.</summary>
internal enum Api { Etcd, Native, Http, Grpc, EtcdTls, NativeTls, DiskFirst, MemFirst, DotNext }

internal enum Operation { Put, Read, Paced, Txn, Event, Watches, Page, LocalEventual, LocalLease, LocalHot, LocalDictionary }

/// <summary>One kind of load.</summary>
internal sealed record LoadCase(Api Api, Operation Operation, int Callers, int Keys = LoadCase.UsualKeys)
{
    public const int UsualKeys = 20_000, PacedPerSecond = 4000;

    public bool IsEmbedded => Api is Api.DiskFirst or Api.MemFirst or Api.DotNext;

    public bool IsLocal => Operation >= Operation.LocalEventual;

    public bool IsOurs => Api is not (Api.Etcd or Api.EtcdTls or Api.DotNext);

    /// <summary>Such as native-put-100, local-lease or growth-1m.</summary>
    public string Name => (IsLocal ? $"local-{$"{Operation}"["Local".Length..]}"
        : Keys != UsualKeys ? $"growth-{(Keys < 1_000_000 ? $"{Keys / 1000}k" : $"{Keys / 1_000_000}m")}"
        : Operation is Operation.Paced or Operation.Event or Operation.Watches or Operation.Page ? $"{Api}-{Operation}"
        : $"{$"{Api}".Replace("Tls", "-tls", StringComparison.Ordinal)}-{Operation}-{Callers}").ToLowerInvariant();

    /// <summary>Cases for which this is equal can follow each other on one cluster.</summary>
    public (Api Api, int Keys, Operation? Beside) ClusterKind() => (Api, Keys, Operation is Operation.Watches or Operation.Page ? Operation : null);
}
