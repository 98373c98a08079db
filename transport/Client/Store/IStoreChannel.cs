using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Threads;

namespace DEngine.Store;

/// <summary>The way to a node's store: within the process, or over the native protocol. All else that a client does is the same for both.</summary>
/// <remarks>Its calls complete without the pool, on a thread that holds no lock and that the application cannot block.</remarks>
internal interface IStoreChannel
{
    /// <summary>Of the node that answers; none if it is not known. A restore and an accepted loss change it.</summary>
    HistoryId History => HistoryId.None;

    /// <summary>Whether its only node has stopped, so that asking again is of no use.</summary>
    bool HasStopped => false;

    /// <summary>A request that cannot wait has had no answer for so long. A channel that has a choice of nodes may go to another.</summary>
    void LeaveSilentNode(TimeSpan unanswered)
    {
    }

    /// <summary>Carries a <see cref="StoreCommand"/> through a session.</summary>
    /// <returns>The store's reply; null: the node or its leader has not taken the command.</returns>
    /// <exception cref="DEngineException">As for any write.</exception>
    Call<byte[]?> ExecuteAsync(CommandBuffer command, CancellationToken cancellationToken);

    /// <summary>An answer that <see cref="StoreAnswer.MayBeOutdated"/> comes only from a state that a linearizable read has confirmed.</summary>
    /// <exception cref="DEngineException">As for any read.</exception>
    Call<StoreAnswer> QueryAsync(StoreQuery query, ReadConsistency? consistency, CancellationToken cancellationToken);

    /// <inheritdoc cref="IKeyValueClient.WatchAsync"/>
    IAsyncEnumerable<WatchBatch> WatchAsync(WatchRequest request, CancellationToken cancellationToken);
}

/// <summary>A client of DEngine's own. The default members of <see cref="IKeyValueClient"/> go to its <see cref="Calls"/>.</summary>
internal interface IStoreClient
{
    StoreCalls Calls { get; }

    /// <summary>What locks and leases use in its place, if it refuses writes that they would repeat for as long as their lease lives.</summary>
    IKeyValueClient? Unfenced => null;
}
