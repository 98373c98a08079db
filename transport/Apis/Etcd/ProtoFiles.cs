using DEngine.Etcd.Rpc;
using Google.Protobuf.Reflection;

namespace DEngine.Etcd;

/// <summary>
/// The descriptors of all that is served. Protobuf builds those of a file at their first use, and keeps a cache for that without a lock. If two threads build
/// files at once, one may fail, and that file's methods then fail until the process ends. So one thread builds them all, before the first request is read.
/// </summary>
internal static class ProtoFiles
{
    private static readonly Lazy<ServiceDescriptor[]> Built = new(() =>
    {
        _ = Grpc.Reflection.V1.ServerReflection.Descriptor;
        _ = Grpc.Reflection.V1Alpha.ServerReflection.Descriptor;
        return
        [
            KV.Descriptor, Watch.Descriptor, Lease.Descriptor, Cluster.Descriptor, Maintenance.Descriptor, Auth.Descriptor, Rpc.Locks.Lock.Descriptor,
            Rpc.Elections.Election.Descriptor, Grpc.Health.V1.Health.Descriptor, Rpc.Rust.RaftClientService.Descriptor, Rpc.Rust.ClusterManagementService.Descriptor,
        ];
    });

    /// <summary>Those that gRPC's reflection lists.</summary>
    public static IEnumerable<ServiceDescriptor> Services => Built.Value;

    public static void Build() => _ = Built.Value;
}
