using DEngine.Protocol.Messages;

namespace DEngine;

/// <summary>
/// One service of a cluster, from a node's own process or from any other. Any thread. Requests throw as those of <see cref="IKeyValueClient"/> do. See
/// docs/guides/services.md.
/// </summary>
public interface IServiceClient
{
    /// <summary>The name under which the nodes have registered the service.</summary>
    string Name { get; }

    /// <summary>Has a command applied on every node. It is repeated across changes of the leader, and applied once.</summary>
    /// <param name="command">At most <c>raft.limits.max_value_bytes</c> as JSON.</param>
    /// <param name="cancellationToken">Stops the waiting; the outcome is unknown then.</param>
    /// <exception cref="InvalidRequestException">The service does not have or expose the command, or cannot read it. Nothing has happened.</exception>
    /// <exception cref="ApplyFailedException">The command's handler has thrown. Nothing has changed.</exception>
    /// <exception cref="UnknownOutcomeException">It may have been applied, or may still be.</exception>
    ValueTask<TReply> SendAsync<TReply>(ICommand<TReply> command, CancellationToken cancellationToken = default);

    /// <summary>The same with a key, which makes it safe to send the command again after an unknown outcome, also from another process.</summary>
    /// <param name="command">At most <c>raft.limits.max_value_bytes</c> as JSON.</param>
    /// <param name="idempotencyKey">A repeat with this key by the same user gets the first reply. At most 1,024 bytes.</param>
    /// <param name="cancellationToken">Stops the waiting; the outcome is unknown then.</param>
    /// <exception cref="InvalidRequestException">Also if the key was used for another command. That first command was applied.</exception>
    ValueTask<TReply> SendAsync<TReply>(ICommand<TReply> command, string idempotencyKey, CancellationToken cancellationToken = default);

    /// <summary>Answers a query from one node's state.</summary>
    /// <param name="query">What is asked.</param>
    /// <param name="consistency">Null: the node's default.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="ApplyFailedException">The query's handler has thrown.</exception>
    ValueTask<TResult> QueryAsync<TResult>(IQuery<TResult> query, ReadConsistency? consistency = null, CancellationToken cancellationToken = default);

    /// <summary>The position of the service's last event. Ask for it before you query the state, and read events after it to miss no change.</summary>
    ValueTask<EventPosition> GetNewestPositionAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// The events after a position, each once and in order, and then the new ones as they happen. It goes on by itself when a node fails. Other processes get
    /// only exposed events. The readers of one client share their requests, so it may have thousands.
    /// </summary>
    /// <param name="after">Of the last event that the reader has had; <c>default</c>: from the first event on.</param>
    /// <param name="cancellationToken">Ends the reading.</param>
    /// <exception cref="EventsLostException">An event that the reader could see is no longer kept, or a restore has undone the position.</exception>
    IAsyncEnumerable<ServiceEvent> ReadEventsAsync(EventPosition after = default, CancellationToken cancellationToken = default);
}
