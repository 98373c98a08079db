using DEngine.Protocol.Access;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Threads;

namespace DEngine.Store;

/// <content>Users and roles.</content>
internal sealed partial class StoreCalls
{
    public StoreAuth Auth => field ??= new StoreAuth(this);

    public async Call<AccessView> GetAccessAsync(AccessQueryKind question, string name, CancellationToken cancellationToken)
    {
        // A name that no user or role can have would not fit on the wire.
        var query = new StoreQuery.Users(question, AccessFields.ValidateName("user", name) is null ? name : "");
        return (await QueryAsync(query, ReadConsistency.Linearizable, cancellationToken)).Access!;
    }

    public async Call<AccessStatus> ChangeAsync(AccessCommand command, CancellationToken cancellationToken)
    {
        if (command.NamesKeys) ThrowIf(rules.Validate(command.Keys));
        return (AccessStatus)(await ExecuteAsync(command.Encode(), cancellationToken)).Detail;
    }
}
