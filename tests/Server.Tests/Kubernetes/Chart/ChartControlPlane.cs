using DEngine.Server.Tests.Etcd.Support;
using DEngine.Server.Tests.Kubernetes.Support;

namespace DEngine.Server.Tests.Kubernetes.Chart;

/// <summary>A control plane with the controllers of the chart's objects.</summary>
public sealed class ChartControlPlane : ControlPlane, IAsyncLifetime
{
    private Tool? _controllers;

    async Task IAsyncLifetime.InitializeAsync()
    {
        if (Programs.Missing([ApiServer.Program, ControllerManager.Program, Helm.Program]) is not null) return;
        await InitializeAsync();
        _controllers = ControllerManager.Start(Credentials, Server, "statefulset", "job", "disruption", "persistentvolumeclaim-protection");
    }

    Task IAsyncLifetime.DisposeAsync()
    {
        _controllers?.Dispose();
        return DisposeAsync();
    }
}
