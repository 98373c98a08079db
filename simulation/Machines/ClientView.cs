namespace DEngine.Simulation.Machines;

/// <summary>What a workload knows when it draws the next command of one simulated client. Valid during that call only.</summary>
public sealed class ClientView<TState, TCommand, TReply>
{
    internal ClientView(TState state, IReadOnlyList<(TCommand Command, TReply Reply)> replies) => (State, Replies) = (state, replies);

    /// <summary>The state after the newest command that any node has applied. Commands of other clients may change it before this one is applied.</summary>
    public TState State { get; }

    /// <summary>This client's commands of this run that were answered, oldest first. Commands that timed out, were refused or threw are missing.</summary>
    public IReadOnlyList<(TCommand Command, TReply Reply)> Replies { get; }
}
