using DEngine.Protocol.Messages;

namespace DEngine;

/// <summary>
/// A client for one replicated service, in a node's own process or over the network. It is thread-safe, and throws the same exceptions as
/// <see cref="IKeyValueClient"/>. See docs/guides/services.md.
/// </summary>
public interface IServiceClient
{
    /// <summary>Gets the name under which the service is registered on the nodes.</summary>
    string Name { get; }

    /// <summary>
    /// Sends a command, which is applied on every node, and returns its reply. The command is retried across leader changes, and is applied only once.
    /// </summary>
    /// <param name="command">The command. Its JSON must not exceed <c>raft.limits.max_value_bytes</c>.</param>
    /// <param name="cancellationToken">Cancels the wait for the reply. The command may still be applied.</param>
    /// <exception cref="InvalidRequestException">
    /// The service does not have or expose the command, or cannot deserialize it. The command had no effect.
    /// </exception>
    /// <exception cref="ApplyFailedException">The command's handler threw an exception. The state is unchanged.</exception>
    /// <exception cref="UnknownOutcomeException">The command may have been applied, or may still be.</exception>
    ValueTask<TReply> SendAsync<TReply>(ICommand<TReply> command, CancellationToken cancellationToken = default);

    /// <summary>
    /// Sends a command with an idempotency key, and returns its reply. The key makes it safe to retry after an unknown outcome, even from another process.
    /// </summary>
    /// <param name="command">The command. Its JSON must not exceed <c>raft.limits.max_value_bytes</c>.</param>
    /// <param name="idempotencyKey">The idempotency key, at most 1,024 bytes. A retry with the same key by the same user returns the original reply.</param>
    /// <param name="cancellationToken">Cancels the wait for the reply. The command may still be applied.</param>
    /// <exception cref="InvalidRequestException">
    /// The command is invalid, or the key was already used for a different command. In the second case, that earlier command was applied.
    /// </exception>
    ValueTask<TReply> SendAsync<TReply>(ICommand<TReply> command, string idempotencyKey, CancellationToken cancellationToken = default);

    /// <summary>Runs a query against one node's copy of the service's state.</summary>
    /// <param name="query">The query.</param>
    /// <param name="consistency">The read consistency, or null for the configured default of the client or the embedded node.</param>
    /// <param name="cancellationToken">Cancels the wait for the response.</param>
    /// <exception cref="ApplyFailedException">The query's handler threw an exception.</exception>
    ValueTask<TResult> QueryAsync<TResult>(IQuery<TResult> query, ReadConsistency? consistency = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Gets the position of the service's latest event. To miss no change, get the position first, then query the service's state, and then read the events
    /// after that position.
    /// </summary>
    ValueTask<EventPosition> GetNewestPositionAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Reads the service's events after a position, in order and without duplicates, and then new events as they occur. Reading continues automatically if a
    /// node fails. Remote clients receive only the event types that the service makes available to them by calling <c>Expose()</c>.
    /// </summary>
    /// <remarks>The readers of one client share their requests, so a client can have thousands of readers.</remarks>
    /// <param name="after">The position of the last event that the reader has processed, or <c>default</c> to start at the first event.</param>
    /// <param name="cancellationToken">Cancels the enumeration.</param>
    /// <exception cref="EventsLostException">
    /// An event that the reader would have received is no longer retained, or a restore has rolled back the position.
    /// </exception>
    IAsyncEnumerable<ServiceEvent> ReadEventsAsync(EventPosition after = default, CancellationToken cancellationToken = default);
}
