using DEngine.Etcd.Rpc;

namespace DEngine.Etcd.Services;

/// <summary>etcd's service Maintenance.</summary>
internal sealed class MaintenanceService(EtcdNode node) : Maintenance.MaintenanceBase
{
    public EtcdNode Node => node;
}
