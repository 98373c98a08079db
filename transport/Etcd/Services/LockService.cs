namespace DEngine.Etcd.Services;

/// <summary>etcd's service Lock.</summary>
internal sealed class LockService(EtcdNode node) : Rpc.Locks.Lock.LockBase
{
    public EtcdNode Node => node;
}
