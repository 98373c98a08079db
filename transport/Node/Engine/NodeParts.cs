using DEngine.Calls;
using DEngine.Events;
using DEngine.RemoteSql;
using DEngine.StateMachines;
using DEngine.Store;

namespace DEngine.Engine;

/// <summary>
/// The components of a running node, each with one job. <see cref="EmbeddedEngine"/> and the front ends take the component that a request needs from here.
/// </summary>
internal sealed class NodeParts
{
    public required ClusterView View { get; init; }

    public required NodeReadiness Readiness { get; init; }

    public required CriticalAlerts Alerts { get; init; }

    public required NodeStore Store { get; init; }

    public required NodeAuthentication Authentication { get; init; }

    public required MembershipAdmin Members { get; init; }

    public required DataLossAdmin Losses { get; init; }

    public required ServiceGateway Gateway { get; init; }

    public required SqlGateway Sql { get; init; }

    public required MachineClients Machines { get; init; }

    public required MachineAdmin MachineAdmin { get; init; }

    public required MachineInspector Inspector { get; init; }

    public required HostedDatabases Databases { get; init; }

    public required NodeHandlers Handlers { get; init; }

    public required EventHandlerAdmin HandlerAdmin { get; init; }

    public required CallAndTimerAdmin CallAndTimerAdmin { get; init; }

    public required LeaderTenures Tenures { get; init; }

    public required NodeBackups Backups { get; init; }

    public required NodeLifetime Lifetime { get; init; }

    public required StopState Stop { get; init; }
}
