using DEngine.Core.StateMachine.KeyValue;
using DEngine.Engine;
using DEngine.Network.Access;
using DEngine.Protocol.Access;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;

namespace DEngine.Store;

/// <summary>A node's answers to queries and watches, for embedded, native and HTTP callers alike. The loop decides when a state may be read; callers' threads read it.</summary>
/// <param name="store">Null: the node has none.</param>
/// <param name="reads">Asks the loop for leave to read.</param>
internal sealed partial class StoreService(IStore? store, EngineClient reads)
{
    private IStore Store => store ?? throw EngineClient.NoStore();

    private AccessGate Access => reads.Access;

    /// <inheritdoc cref="IStoreChannel.QueryAsync"/>
    public async ValueTask<StoreAnswer> QueryAsync(Caller caller, StoreQuery query, ReadConsistency? asked, CancellationToken cancellationToken)
    {
        _ = Store;
        if (Access.Judge(caller, query, answer: null) != AccessVerdict.Allowed)
        {
            await Access.CatchUpAsync(cancellationToken).ConfigureAwait(false);
            Demand(caller, query, answer: null);
        }

        ReadConsistency consistency = reads.ConsistencyOf(asked);
        await reads.ConfirmAsync(consistency, cancellationToken).ConfigureAwait(false);
        StoreAnswer answer = Answer(caller, query);
        if (answer.MayBeOutdated && consistency != ReadConsistency.Linearizable)
        {
            await reads.CatchUpAsync(cancellationToken).ConfigureAwait(false);
            answer = Answer(caller, query);
        }

        Demand(caller, query, answer);
        return answer;
    }

    private void Demand(Caller caller, StoreQuery query, StoreAnswer? answer)
    {
        if (Access.Judge(caller, query, answer) is not AccessVerdict.Allowed and var verdict) throw Access.Refuse(caller, verdict, RequestSummary.Of(query));
    }

    /// <summary>The answer still has to be checked.</summary>
    private StoreAnswer Answer(Caller caller, StoreQuery query)
    {
        if (query is StoreQuery.Users) return Access.AnswerUsers(caller);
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
