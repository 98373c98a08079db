using DEngine.Core.StateMachine;
using DEngine.Network.Service;
using DEngine.Protocol.Primitives;

namespace DEngine.StateMachines;

/// <summary>Creates the clients through which the application proposes commands to its state machines, and reads them. Thread-safe.</summary>
internal sealed class MachineClients(
    StoreService service, HostedMachines machines, MachineReader reader, MigrationWait migrations, NodeId node,
    int commandBytesMax, TimeSpan electionTimeout)
{
    /// <param name="name">The state machine's name, or null for the only state machine of that type.</param>
    /// <param name="fence">See <see cref="RequestContext.Fence"/>.</param>
    public IReplicated<TMachine> Of<TMachine>(string? name, long fence)
        where TMachine : class, IStateMachine
    {
        HostedMachine machine = machines.Find<TMachine>(name);
        return new Replicated<TMachine>(
            service, reader, migrations, machine, RequestContext.Embedded with { Fence = fence },
            new LockSenderSettings(machine.Name, node, commandBytesMax, electionTimeout, fence));
    }
}
