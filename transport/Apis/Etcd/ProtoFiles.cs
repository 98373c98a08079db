using DEngine.Etcd.Rpc;
using Google.Protobuf.Reflection;

namespace DEngine.Etcd;

/// <summary>
/// The Protobuf descriptors of all served services. Protobuf builds a file's descriptors on first use, with a cache that has no lock. If two threads build
/// files concurrently, one may fail, and that file's methods then fail until the process exits. One thread therefore builds them all before the first request
/// is read.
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
            Rpc.Elections.Election.Descriptor, Grpc.Health.V1.Health.Descriptor,
            Rpc.Rust.RaftClientService.Descriptor, Rpc.Rust.ClusterManagementService.Descriptor,
        ];
    });

    /// <summary>The services that gRPC reflection lists.</summary>
    public static IEnumerable<ServiceDescriptor> Services => Built.Value;

    public static void Build() => _ = Built.Value;
}
