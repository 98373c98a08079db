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
    /// <summary>
    /// Gets this node's replica of the state machine. Only the engine may modify it, and its state may be stale; use <see cref="ReadAsync"/> to read it.
    /// </summary>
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
    /// The commands share their <see cref="ApplyContext.Index"/>, term, time, date and version, and the index of the events that they emit. Each has its own
    /// reply, <see cref="ApplyContext.BatchPosition"/>, IDs and random numbers. Nothing is published between them, so readers see all of a batch or none of it.
    /// Another call of this method sends a new batch. See docs/guides/own-state-machine.md.
    /// </para>
    /// <para>
    /// The state machine's <c>CanApply</c>, <c>VersionOf</c> and <c>Shrinks</c> are called for each command. If one command is rejected, so is the whole batch.
    /// When space is low, every command must shrink the state.
    /// </para>
    /// <para>
    /// If a command throws, the state machine halts, and nothing of the batch is published. The error gives the position of the command, and
    /// <c>dengine machine log</c> shows its bytes. Skipping that entry skips the whole batch, including the commands before the one that threw.
    /// </para>
    /// <para>
    /// A batch counts as one entry toward the next snapshot, so a restart can replay up to 128 times as many commands. To shorten the replay, lower
    /// <c>raft.snapshot.max_log_entries_before_snapshot</c>.
    /// </para>
    /// <para>
    /// The event loop applies a batch without interruption, so a batch that takes longer than <c>election_timeout_min</c> can cause an election. A node has at
    /// most 1,920 commands in flight, plus one batch for each further state machine, and queues the rest. If fast commands suddenly become slow, all later
    /// writes wait for that backlog. With the default timeout of 5 seconds, callers still learn their outcomes if a command takes up to 1.5 ms. While other
    /// nodes start to send, the backlog can reach 3,016 commands, and a command can then take up to 1 ms.
    /// </para>
    /// </remarks>
    /// <exception cref="InvalidRequestException">
    /// The batch is empty or too large, the state machine is a <c>ReplicatedService</c> or a <c>JsonStateMachine</c>, or some member would be unable to apply
    /// the batch or one of its commands. No command was applied.
    /// </exception>
    /// <exception cref="StateMachineHaltedException">The state machine has halted. No command was applied.</exception>
    /// <exception cref="UnknownOutcomeException">
    /// The whole batch may have been applied, or may still be. Also thrown if it was applied but its replies, with 2 extra bytes for each, were together
    /// larger than 32 KiB. That limit leaves 254 bytes for each of 128 replies.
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
    /// <remarks>
    /// Events are missed if the watcher falls 16,384 events behind, the node catches up from a snapshot, or the state machine halts.
    /// </remarks>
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
