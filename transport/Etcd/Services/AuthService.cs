using DEngine.Etcd.Rpc;

namespace DEngine.Etcd.Services;

/// <summary>etcd's service Auth.</summary>
internal sealed class AuthService(EtcdNode node) : Auth.AuthBase
{
    public EtcdNode Node => node;
}
