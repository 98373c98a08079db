using DEngine.Core.StateMachine;

namespace DEngine.Simulation.Machines;

/// <summary>One of the simulator's own state machines, whose use of the engine's interfaces varies from run to run.</summary>
internal interface IVariedMachine
{
    /// <summary>
    /// Returns an empty state machine of the same kind and version that uses the interfaces in the given way, such as with another snapshot piece size.
    /// </summary>
    IStateMachine With(MachineForms forms);
}
