using DEngine.Core.StateMachine;

namespace DEngine.Simulation.Machines;

/// <summary>Owns the instances of an application's state machine that the simulator creates for nodes, reference replicas and tools.</summary>
internal sealed class MachineInstances : IDisposable
{
    private readonly Stack<IDisposable> _undisposed = [];

    /// <summary>Returns the same definition with factories whose instances this object owns.</summary>
    public MachineDefinition Track(MachineDefinition own) =>
        own with { Create = Track(own.Create), CreateOld = own.CreateOld is { } createOld ? Track(createOld) : null, Instances = this };

    /// <summary>Disposes of the instances that were created so far. The factories remain usable.</summary>
    public void Dispose()
    {
        while (_undisposed.TryPop(out IDisposable? instance)) instance.Dispose();
    }

    private Func<IStateMachine> Track(Func<IStateMachine> create) => () =>
    {
        IStateMachine machine = create();
        if (machine is IDisposable instance) _undisposed.Push(instance);
        return machine;
    };
}
