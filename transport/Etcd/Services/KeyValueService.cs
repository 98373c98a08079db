using DEngine.Etcd.Rpc;

namespace DEngine.Etcd.Services;

/// <summary>etcd's service KV.</summary>
internal sealed class KeyValueService(EtcdNode node) : KV.KVBase
{
    public EtcdNode Node => node;
}
