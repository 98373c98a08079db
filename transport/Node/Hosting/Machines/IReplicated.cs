using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Messages;

namespace DEngine;

/// <summary>A state machine in the cluster, through this node. Any thread. Requests throw as those of <see cref="IKeyValueClient"/> do.</summary>
public interface IReplicated<out TMachine>
    where TMachine : class, IStateMachine
{
    /// <summary>This node's replica. Only the engine may change it; read it with <see cref="ReadAsync"/>.</summary>
    TMachine Local { get; }

    /// <summary>Has a command applied on every node. It is repeated across changes of the leader, and applied once.</summary>
    /// <param name="command">Copied. At most <c>raft.limits.max_value_bytes</c>.</param>
    /// <param name="cancellationToken">Stops the waiting; the outcome is unknown then.</param>
    /// <returns>The reply; the caller's.</returns>
    /// <exception cref="InvalidRequestException">It is too long, or some member's application could not apply it. Nothing has happened.</exception>
    /// <exception cref="StateMachineHaltedException">The state machine has halted. Nothing has happened.</exception>
    /// <exception cref="UnknownOutcomeException">It may have been applied, or may still be. Also if it has been, and its reply was above 32 KiB.</exception>
    ValueTask<ReadOnlyMemory<byte>> ProposeBytesAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default);

    /// <summary>Waits until this node's published state is as new as asked for, then runs a query on it.</summary>
    /// <param name="consistency">Null: the configured default.</param>
    /// <param name="query">Runs beside the loop thread, so it reads only what the state machine has published.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="StateMachineHaltedException">The state machine has halted on this node.</exception>
    ValueTask<TResult> ReadAsync<TResult>(ReadConsistency? consistency, Func<TMachine, TResult> query, CancellationToken cancellationToken = default);

    /// <summary>
    /// The events that commands emit on this node from this call on, in the order of the log. Enumerate it once. It ends when the node stops, and throws
    /// <see cref="EventsLostException"/> rather than leave one out.
    /// </summary>
    IAsyncEnumerable<StateMachineEvent> WatchAsync(CancellationToken cancellationToken = default);
}

/// <summary>Typed commands.</summary>
public static class ReplicatedExtensions
{
    /// <inheritdoc cref="IReplicated{TMachine}.ProposeBytesAsync"/>
    /// <exception cref="ApplyFailedException">The state machine has thrown. Its state is unchanged.</exception>
    public static async ValueTask<TReply> ProposeAsync<TState, TCommand, TReply>(
        this IReplicated<JsonStateMachine<TState, TCommand, TReply>> replicated, TCommand command, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(replicated);
        ReadOnlyMemory<byte> bytes = await replicated.ProposeBytesAsync(replicated.Local.Encode(command), cancellationToken).ConfigureAwait(false);
        TReply? reply = replicated.Local.DecodeReply(bytes.Span, out string? failure);
        if (failure is null) return reply!;
        string? message = NamedStateMachine.FailureBefore(bytes);
        throw new ApplyFailedException($"The command has thrown {failure}, and changed nothing{(message is null ? ". The log of each node has the exception." : $": {message}")}")
        {
            ExceptionType = failure,
            ExceptionMessage = message,
        };
    }
}
