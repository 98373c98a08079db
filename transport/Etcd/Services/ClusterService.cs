using DEngine.Etcd.Rpc;

namespace DEngine.Etcd.Services;

/// <summary>etcd's service Cluster.</summary>
internal sealed class ClusterService(EtcdNode node) : Cluster.ClusterBase
{
    public EtcdNode Node => node;
}
