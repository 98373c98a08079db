using DEngine.Etcd.Rpc;

namespace DEngine.Etcd.Services;

/// <summary>etcd's service Watch.</summary>
internal sealed class WatchService(EtcdNode node) : Watch.WatchBase
{
    public EtcdNode Node => node;
}
