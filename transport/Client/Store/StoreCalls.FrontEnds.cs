using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;

namespace DEngine.Store;

/// <content>Calls for APIs that have their own messages and responses, such as etcd's.</content>
internal sealed partial class StoreCalls
{
    public TxnRules Rules => rules;

    /// <summary>Executes a command that the caller has validated. The reply has more details than the public calls return.</summary>
    public ValueTask<StoreReply> ExecuteValidatedAsync(StoreCommand command, CancellationToken cancellationToken) =>
        ExecuteAsync(command.Encode(), cancellationToken);

    /// <summary>Returns the revision of the store's last change.</summary>
    public async ValueTask<long> GetRevisionAsync(ReadConsistency consistency, CancellationToken cancellationToken) =>
        (await QueryAsync(EmptyQuery, consistency, cancellationToken)).StoreRevision;
}
