using DEngine.Core.Nodes;
using DEngine.Core.Service;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Engine;
using DEngine.Events;
using DEngine.Network.Access;
using DEngine.Protocol.Services;

namespace DEngine.StateMachines;

/// <summary>
/// Inspects a state machine. See docs/reference/command-line.md. Each inspection first waits up to two seconds for the node to catch up. Thread-safe.
/// </summary>
internal sealed class MachineInspector(LoopCalls loop, NodeAuthentication authentication, NodeHandlers handlers, HostedDatabases databases)
{
    private AccessGate Access => authentication.Access;

    public async Task<StateMachineDetails> GetStateMachineAsync(Caller caller, string name, int timersMax, bool withState, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(timersMax);
        (MachineView view, bool isCurrent) = await InspectAsync(caller, name, "machine show", ViewOf, cancellationToken).ConfigureAwait(false);
        return view.Describe(isCurrent, timersMax, withState, handlers);
    }

    /// <summary>
    /// Returns the services and databases that a caller may inspect, according to the permissions that this node currently knows. Omitting one is not audited.
    /// </summary>
    public IEnumerable<string> ServicesFor(Caller caller) => handlers.Machines.Select(static machine => machine.Name).Concat(databases.Names)
        .Order(StringComparer.Ordinal).Where(name => Admission.Of(Access.State, caller, RequestToInspect(name)).IsAllowed);

    public async Task<RecentLog> GetRecentLogAsync(Caller caller, string name, CancellationToken cancellationToken) =>
        (await InspectAsync(caller, name, "machine log", static (replica, _, _) => RecentLog.Of(replica), cancellationToken).ConfigureAwait(false)).Found;

    public async Task WriteStateAsync(Caller caller, string name, Stream destination, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(destination);
        (MachineView view, _) = await InspectAsync(caller, name, "machine state", ViewOf, cancellationToken).ConfigureAwait(false);
        await view.WriteStateAsync(destination, cancellationToken).ConfigureAwait(false);
    }

    private static StoreRequest RequestToInspect(string name) => StoreRequest.OfService(name, ServiceAccess.Inspect, message: "");

    private static MachineView ViewOf(Replica replica, Node node, TimeSpan now) =>
        new(replica, MachineAdmin.StatusOf(replica, node), node.AppliedIndex, node.ServiceTimeAt(now));

    /// <summary>
    /// Authorizes a caller, and inspects a replica on the event loop. A caller without the permission to inspect is accepted only if it may take a backup.
    /// </summary>
    private async Task<(T Found, bool IsCurrent)> InspectAsync<T>(
        Caller caller, string name, string operation, Func<Replica, Node, TimeSpan, T> look, CancellationToken cancellationToken)
        where T : class
    {
        ArgumentNullException.ThrowIfNull(name);

        // Validate the name first, because a rejection and its audit record quote it.
        if (!NamePrefix.IsValid(name))
            throw new InvalidRequestException($"Invalid state machine name: use 1 to {NamePrefix.NameLengthMax} letters, digits, '_', '-' and '.'.");
        bool isCurrent = await Access.CatchUpAsync(cancellationToken).ConfigureAwait(false);
        bool isRemote = caller != Caller.Trusted;

        // A lagging node may not know yet that authentication was enabled.
        if (isRemote && !isCurrent && !Access.IsEnabled)
            _ = await Access.DemandRootAsync(caller, operation, isAuthorizedAgainByLeader: false, cancellationToken).ConfigureAwait(false);

        (T? found, string[] names) = await loop.AskAsync(
            (node, now) => node.Machines!.Set.Find(name) is { } replica
                ? (look(replica, node, now), [])
                : ((T?)null, node.Machines.Set.Replicas.ToArray().Select(static other => other.Name).ToArray()),
            cancellationToken).ConfigureAwait(false);

        // Permissions are read after the state, so that they are never older than the state.
        if (isRemote && Access.IsEnabled)
        {
            _ = Access.Demand(caller, RequestToInspect(name));
            Access.Audit.OnAdministration(caller.Origin, authentication.UserOf(caller), operation);
        }

        if (found is not null) return (found, isCurrent);
        string others = isRemote && Access.IsEnabled ? "`dengine machine list` shows the available ones" : $"Available: [{string.Join(", ", names)}]";
        throw new InvalidRequestException($"This node has no state machine of that name. {others}.") { IsConfidential = true };
    }
}
