using DEngine.Etcd.Rpc;
using DEngine.Etcd.Services;
using Grpc.Core;

namespace DEngine.Etcd;

/// <summary>The etcd services of one node. gRPC and the JSON gateway call the same methods.</summary>
internal sealed class EtcdServices(EtcdNode node)
{
    private readonly KeyValueService _keys = new(node);
    private readonly WatchService _watches = new(node);
    private readonly LeaseService _leases = new(node);
    private readonly LockService _locks = new(node);
    private readonly ElectionService _elections = new(node);
    private readonly ClusterService _cluster = new(node);
    private readonly MaintenanceService _maintenance = new(node);
    private readonly AuthService _auth = new(node);

    /// <summary>
    /// Registers every method with a binder. A handler needs the <see cref="HttpContext"/> and the cancellation token of its call's context, and may throw any
    /// exception that <see cref="EtcdErrors.From"/> translates.
    /// </summary>
    public void Bind(ServiceBinderBase binder)
    {
        KV.BindService(binder, _keys);
        Watch.BindService(binder, _watches);
        Lease.BindService(binder, _leases);
        Rpc.Locks.Lock.BindService(binder, _locks);
        Rpc.Elections.Election.BindService(binder, _elections);
        Cluster.BindService(binder, _cluster);
        Maintenance.BindService(binder, _maintenance);
        Auth.BindService(binder, _auth);
    }
}
