using DEngine.Core.StateMachine;
using DEngine.Network.Service;

namespace DEngine.StateMachines;

/// <summary>Gives the application its state machines, to propose to and to read. Any thread.</summary>
internal sealed class MachineClients(
    StoreService service, HostedMachines machines, MachineReader reader, ReleasedRefusals released, MigrationWait migrations, int commandBytesMax)
{
    /// <param name="name">Null: the only one of that type.</param>
    /// <param name="fence">See <see cref="RequestContext.Fence"/>.</param>
    public IReplicated<TMachine> Of<TMachine>(string? name, long fence)
        where TMachine : class, IStateMachine =>
        new Replicated<TMachine>(
            service, reader, released, migrations, machines.Find<TMachine>(name), RequestContext.Embedded with { Fence = fence }, commandBytesMax);
}
