using DEngine.Core.StateMachine.Replicas;
using DEngine.Core.StateMachine.Services;
using DEngine.Engine;
using DEngine.Network.Access;
using DEngine.Network.Service;
using DEngine.Protocol.Services;

namespace DEngine.Events;

/// <summary>
/// Provides the two steps of an admin request to a service: reading its replicated state, and writing the entries that change it. Thread-safe.
/// </summary>
internal sealed class ServiceAdmin(StoreService service, LoopCalls loop, NodeHandlers handlers)
{
    /// <summary>Reads the service's state, including everything that was committed when this method was called.</summary>
    public async Task<ServiceData> ReadAsync(Administrator? by, string name, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(name);
        _ = await service.CatchUpAsync(cancellationToken).ConfigureAwait(false);
        (ServiceData? data, string? outage) =
            await loop.AskAsync(by, (node, _) => Read(node.Machines!.Set.Find(name)), cancellationToken).ConfigureAwait(false);
        if (data is not null) return outage is null ? data : throw new StateMachineHaltedException(outage);
        string names = string.Join(", ", handlers.Machines.Select(machine => machine.Name));
        throw new InvalidRequestException($"This node has no state machine of that name that stores events. Available: [{names}].") { IsConfidential = true };

        static (ServiceData?, string?) Read(Replica? replica) => (replica?.Code?.Service?.Applied, replica?.Outage);
    }

    /// <exception cref="DEngineException">An entry has not taken effect, or its outcome is unknown.</exception>
    public async Task<ServiceReply[]> SendAsync(string name, IEnumerable<ServiceCommand> entries, CancellationToken cancellationToken)
    {
        ServiceReply[] replies =
            await Task.WhenAll(entries.Select(entry => HandlerEntries.SendAsync(service, name, entry, term: 0, cancellationToken))).ConfigureAwait(false);
        if (Array.FindIndex(replies, static reply => reply.Status == ServiceStatus.Deferred) is >= 0 and var halted)
            throw new UnknownOutcomeException(replies[halted].Text);

        // Catch up, so that the caller's next request to this node sees the effect.
        await ((Task)service.CatchUpAsync(cancellationToken).AsTask()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return replies;
    }
}
