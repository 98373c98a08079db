using DEngine.Core.StateMachine.KeyValue;
using DEngine.Engine;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;

namespace DEngine.Store;

/// <summary>A node's answers to queries and watches, for embedded, native and HTTP callers alike. The loop decides when a state may be read; callers' threads read it.</summary>
/// <param name="store">Null: the node has none.</param>
/// <param name="reads">Asks the loop for leave to read.</param>
internal sealed partial class StoreService(IStore? store, EngineClient reads)
{
    private IStore Store => store ?? throw EngineClient.NoStore();

    /// <inheritdoc cref="IStoreChannel.QueryAsync"/>
    public async ValueTask<StoreAnswer> QueryAsync(StoreQuery query, ReadConsistency? asked, CancellationToken cancellationToken)
    {
        _ = Store;
        ReadConsistency consistency = reads.ConsistencyOf(asked);
        await reads.ConfirmAsync(consistency, cancellationToken).ConfigureAwait(false);
        StoreAnswer answer = Answer(query);
        if (!answer.MayBeOutdated || consistency == ReadConsistency.Linearizable) return answer;
        await reads.CatchUpAsync(cancellationToken).ConfigureAwait(false);
        return Answer(query);
    }

    private StoreAnswer Answer(StoreQuery query)
    {
        try
        {
            return Store.Read(query, QueryReader.Answer);
        }
        catch (ObjectDisposedException)
        {
            throw new NotReadyException(NodeCondition.Stopped);
        }
    }
}
