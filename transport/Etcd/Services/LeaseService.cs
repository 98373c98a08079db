using DEngine.Etcd.Rpc;

namespace DEngine.Etcd.Services;

/// <summary>etcd's service Lease.</summary>
internal sealed class LeaseService(EtcdNode node) : Lease.LeaseBase
{
    public EtcdNode Node => node;
}
