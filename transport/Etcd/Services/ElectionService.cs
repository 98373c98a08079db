namespace DEngine.Etcd.Services;

/// <summary>etcd's service Election.</summary>
internal sealed class ElectionService(EtcdNode node) : Rpc.Elections.Election.ElectionBase
{
    public EtcdNode Node => node;
}
