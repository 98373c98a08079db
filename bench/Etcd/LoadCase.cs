namespace DEngine.Bench.Etcd;

/// <summary>How callers reach a store. Etcd and Grpc are one client, at etcd and at DEngine. With the last three they run in the leader's process.</summary>
internal enum Api { Etcd, Native, Http, Grpc, EtcdTls, NativeTls, DiskFirst, MemFirst, DotNext }

internal enum Operation { Put, Read, Paced, Txn, Event, Watches, Expiry, Page, LocalEventual, LocalLease, LocalHot, LocalDictionary }

/// <summary>One kind of load.</summary>
internal sealed record LoadCase(Api Api, Operation Operation, int Callers)
{
    public bool IsEmbedded => Api is Api.DiskFirst or Api.MemFirst or Api.DotNext;

    public bool IsLocal => Operation >= Operation.LocalEventual;

    /// <summary>Such as native-put-100 or local-lease.</summary>
    public string Name => (IsLocal ? $"local-{$"{Operation}"["Local".Length..]}"
        : Operation is Operation.Paced or Operation.Event or Operation.Watches or Operation.Expiry or Operation.Page ? $"{Api}-{Operation}"
        : $"{$"{Api}".Replace("Tls", "-tls", StringComparison.Ordinal)}-{Operation}-{Callers}").ToLowerInvariant();
}
