using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Threads;

namespace DEngine.Store;

/// <summary>
/// The channel to a node's store, either within the process or over the native protocol. Everything else that a client does is the same for both.
/// </summary>
/// <remarks>Its calls complete without the thread pool, on a thread that holds no lock and that the application cannot block.</remarks>
internal interface IStoreChannel
{
    /// <summary>The lineage of the node that responds, or none if it is unknown. A restore or an accepted data loss changes it.</summary>
    HistoryId History => HistoryId.None;

    /// <summary>Whether the channel's only node has stopped, so that retrying is pointless.</summary>
    bool HasStopped => false;

    /// <summary>
    /// Reports that an urgent request has had no response for the given time. A channel that has a choice of nodes may switch to another one.
    /// </summary>
    void LeaveSilentNode(TimeSpan silence)
    {
    }

    /// <summary>Executes a <see cref="StoreCommand"/> through a session.</summary>
    /// <returns>The store's reply, or null if it is empty.</returns>
    /// <exception cref="DEngineException">The write failed, with the same exceptions as any other write.</exception>
    Call<byte[]?> ExecuteAsync(CommandBuffer command, CancellationToken cancellationToken);

    /// <summary>
    /// Executes a query. A response that <see cref="StoreResponse.MayBeOutdated"/> is returned only from a state that a linearizable read has confirmed.
    /// </summary>
    /// <exception cref="DEngineException">The read failed, with the same exceptions as any other read.</exception>
    Call<StoreResponse> QueryAsync(StoreQuery query, ReadConsistency? consistency, CancellationToken cancellationToken);

    /// <inheritdoc cref="IKeyValueClient.WatchAsync"/>
    IAsyncEnumerable<WatchBatch> WatchAsync(WatchRequest request, CancellationToken cancellationToken);
}

/// <summary>One of DEngine's own clients. The default members of <see cref="IKeyValueClient"/> delegate to its <see cref="Calls"/>.</summary>
internal interface IStoreClient
{
    StoreCalls Calls { get; }

    /// <summary>
    /// The client that locks and leases use instead of this one, or null to use this one. It is set if this client rejects writes, because locks and leases
    /// would keep retrying those writes for as long as their lease is alive.
    /// </summary>
    IKeyValueClient? Unfenced => null;
}
