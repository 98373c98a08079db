namespace DEngine.Simulation.Machines;

/// <summary>
/// Provides the state and one simulated client's earlier replies to the workload, the function that generates that client's next command. It is valid only
/// during that call to the workload.
/// </summary>
public sealed class ClientView<TState, TCommand, TReply>
{
    internal ClientView(TState state, IReadOnlyList<(TCommand Command, TReply Reply)> replies) => (State, Replies) = (state, replies);

    /// <summary>
    /// Gets the state after the latest command that any node has applied. Other clients' commands may change the state before this client's command is applied.
    /// </summary>
    public TState State { get; }

    /// <summary>
    /// Gets the commands that this client has sent in this run, with their replies, oldest first. Commands that timed out, were rejected or threw an exception
    /// are omitted.
    /// </summary>
    public IReadOnlyList<(TCommand Command, TReply Reply)> Replies { get; }
}
