using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;

namespace DEngine.Store;

/// <content>For APIs with texts and answers of their own, such as etcd's.</content>
internal sealed partial class StoreCalls
{
    public TxnRules Rules => rules;

    /// <summary>Carries out a command that the caller has checked. The reply says more than the public calls do.</summary>
    public ValueTask<StoreReply> ReplyToAsync(StoreCommand command, CancellationToken cancellationToken) => ExecuteAsync(command.Encode(), cancellationToken);

    /// <summary>The revision of the store's last change.</summary>
    public async ValueTask<long> GetRevisionAsync(ReadConsistency consistency, CancellationToken cancellationToken) =>
        (await QueryAsync(Nothing, consistency, cancellationToken)).StoreRevision;
}
