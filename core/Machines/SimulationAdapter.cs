using DEngine.Core.StateMachine;

namespace DEngine;

/// <summary>
/// Describes a database to the simulator, so that the packages DEngine.Sqlite and DEngine.Simulation do not depend on each other. Create a
/// <c>SimulatedDatabase</c>, and pass it to <c>MachineSimulation.OfDatabase</c>. Applications cannot derive from this class.
/// </summary>
/// <typeparam name="TState">The view of the state that the workload and the model get.</typeparam>
public abstract class SimulationAdapter<TState>
{
    private protected SimulationAdapter()
    {
    }

    /// <summary>Gets the built-in command that a client sends instead of its own until the state <see cref="IsInitialized"/>.</summary>
    internal abstract byte[] InitialCommand { get; }

    /// <summary>Creates a state machine in its initial state.</summary>
    internal abstract IStateMachine Create();

    internal abstract bool IsInitialized(IStateMachine machine);

    internal abstract TState StateOf(IStateMachine machine);

    internal abstract byte[] Encode(object command);

    /// <summary>Converts a command and its reply to the application's types.</summary>
    /// <param name="machine">The replica that has applied the command.</param>
    /// <param name="command">The bytes of the command.</param>
    /// <param name="reply">The bytes of the reply.</param>
    internal abstract DecodedCommand Decode(IStateMachine machine, byte[] command, byte[] reply);

    /// <summary>Throws if a replica is not in the state that an entry requires, such as after a failed migration.</summary>
    internal abstract void Verify(IStateMachine machine, in ApplyContext context);
}

/// <summary>A command and its outcome in the application's types.</summary>
/// <param name="Command">The command, or null if it is a built-in one.</param>
/// <param name="Reply">The reply, or null if the command has failed.</param>
/// <param name="Failure">The exception that the caller gets, or null if the command was applied.</param>
/// <param name="ReachedHandler">Whether one of the application's handlers has run.</param>
internal readonly record struct DecodedCommand(object? Command, object? Reply, Exception? Failure, bool ReachedHandler);
