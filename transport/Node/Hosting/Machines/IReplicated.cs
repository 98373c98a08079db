using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Messages;

namespace DEngine;

/// <summary>
/// Provides access to a replicated state machine through this node. All members are thread-safe. Requests throw the same exceptions as those of
/// <see cref="IKeyValueClient"/>.
/// </summary>
public interface IReplicated<out TMachine>
    where TMachine : class, IStateMachine
{
    /// <summary>Gets this node's replica of the state machine. Only the engine may modify it; use <see cref="ReadAsync"/> to read it.</summary>
    TMachine Local { get; }

    /// <summary>
    /// Proposes a command to be applied on every node, and returns its reply. The command is retried across leader changes, and is applied exactly once.
    /// </summary>
    /// <param name="command">The command, which is copied. It can be at most <c>raft.limits.max_value_bytes</c> long.</param>
    /// <param name="cancellationToken">A token that cancels the wait. After a cancellation, the outcome of the command is unknown.</param>
    /// <returns>The state machine's reply. The caller owns the memory.</returns>
    /// <exception cref="InvalidRequestException">
    /// The command is too large, or the application on some member would be unable to apply it. It was not applied.
    /// </exception>
    /// <exception cref="StateMachineHaltedException">The state machine has halted. The command was not applied.</exception>
    /// <exception cref="UnknownOutcomeException">
    /// The command may have been applied, or may still be. Also thrown if it was applied but its reply was larger than 32 KiB.
    /// </exception>
    ValueTask<ReadOnlyMemory<byte>> ProposeBytesAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default);

    /// <summary>
    /// Proposes several commands to a custom state machine as one log entry, and returns their replies. The commands are applied in order, with no other
    /// command between them. The batch is retried across leader changes, and is applied exactly once.
    /// </summary>
    /// <param name="commands">
    /// 1 to 128 commands, which are copied. Together, and with 4 extra bytes for each, they can be at most <c>raft.limits.max_value_bytes</c> long.
    /// </param>
    /// <param name="cancellationToken">A token that cancels the wait. After a cancellation, the outcome of the batch is unknown.</param>
    /// <returns>The state machine's reply to each command, in order. The caller owns the memory.</returns>
    /// <remarks>
    /// <para>
    /// The commands share their <see cref="ApplyContext.Index"/> and time, and get different IDs and random numbers. If one of them halts the state machine,
    /// skipping that entry skips the whole batch. See docs/guides/own-state-machine.md.
    /// </para>
    /// <para>
    /// A node has at most 1,920 commands in flight, and queues further batches. If fast commands suddenly become slow, all later writes
    /// wait for that backlog. With the default timeout of 5 seconds, outcomes stay exact up to 1.5 ms per command. While other nodes start to send, the
    /// backlog can reach 3,016 commands, which allows 1 ms. A single batch that takes longer than the election timeout can cause an election.
    /// </para>
    /// </remarks>
    /// <exception cref="InvalidRequestException">
    /// The batch is empty or too large, the state machine is a <c>ReplicatedService</c> or a <c>JsonStateMachine</c>, or some member would be unable to apply
    /// the batch or one of its commands. No command was applied.
    /// </exception>
    /// <exception cref="StateMachineHaltedException">The state machine has halted. No command was applied.</exception>
    /// <exception cref="UnknownOutcomeException">
    /// The whole batch may have been applied, or may still be. Also thrown if it was applied but its replies, with 2 extra bytes for each, were together
    /// larger than 32 KiB.
    /// </exception>
    /// <exception cref="NotSupportedException">The application's own implementation of this interface does not implement this method.</exception>
    ValueTask<IReadOnlyList<ReadOnlyMemory<byte>>> ProposeBatchAsync(
        IReadOnlyList<ReadOnlyMemory<byte>> commands, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not support batches. Implement {nameof(ProposeBatchAsync)} in it.");

    /// <summary>
    /// Waits until this node's replica satisfies the requested consistency level, then runs a query on its published state (what the state machine has made
    /// visible to readers).
    /// </summary>
    /// <param name="consistency">The consistency level, or null for the configured default.</param>
    /// <param name="query">The query. It runs concurrently with the event loop, so it must read only state that the state machine has published.</param>
    /// <param name="cancellationToken">A token that cancels the wait.</param>
    /// <exception cref="StateMachineHaltedException">The state machine has halted on this node.</exception>
    ValueTask<TResult> ReadAsync<TResult>(ReadConsistency? consistency, Func<TMachine, TResult> query, CancellationToken cancellationToken = default);

    /// <summary>
    /// Returns the events that the state machine emits on this node from now on, in log order. The sequence can be enumerated only once, and ends when the node
    /// stops. If an event would be missed, the sequence throws <see cref="EventsLostException"/>.
    /// </summary>
    IAsyncEnumerable<StateMachineEvent> WatchAsync(CancellationToken cancellationToken = default);
}

/// <summary>Provides extension methods for proposing typed commands to a JSON state machine.</summary>
public static class ReplicatedExtensions
{
    /// <summary>
    /// Proposes a typed command to a JSON state machine, and returns its reply. The command is retried across leader changes, and is applied exactly once.
    /// </summary>
    /// <param name="replicated">The replicated state machine.</param>
    /// <param name="command">The command. As JSON, it can be at most <c>raft.limits.max_value_bytes</c> long.</param>
    /// <param name="cancellationToken">A token that cancels the wait. After a cancellation, the outcome of the command is unknown.</param>
    /// <returns>The state machine's reply.</returns>
    /// <exception cref="InvalidRequestException">
    /// The command is too large, or the application on some member would be unable to apply it. It was not applied.
    /// </exception>
    /// <exception cref="StateMachineHaltedException">The state machine has halted. The command was not applied.</exception>
    /// <exception cref="UnknownOutcomeException">
    /// The command may have been applied, or may still be. Also thrown if it was applied but its reply was larger than 32 KiB.
    /// </exception>
    /// <exception cref="ApplyFailedException">The state machine threw an exception. Its state is unchanged.</exception>
    public static async ValueTask<TReply> ProposeAsync<TState, TCommand, TReply>(
        this IReplicated<JsonStateMachine<TState, TCommand, TReply>> replicated, TCommand command, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(replicated);
        ReadOnlyMemory<byte> bytes = await replicated.ProposeBytesAsync(replicated.Local.Encode(command), cancellationToken).ConfigureAwait(false);
        TReply? reply = replicated.Local.DecodeReply(bytes.Span, out string? failure);
        if (failure is null) return reply!;
        string? message = NamedStateMachine.FailureBefore(bytes);
        throw new ApplyFailedException(
            $"The command threw {failure} and changed nothing{(message is null ? ". See any node's log output for the exception." : $": {message}")}")
        {
            ExceptionType = failure,
            ExceptionMessage = message,
        };
    }
}
