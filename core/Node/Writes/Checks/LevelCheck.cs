using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Protocol.Access;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Writes;

/// <summary>Keeps a store command that needs a later feature level out of a log that older releases may read.</summary>
internal sealed class LevelCheck(RaftNode raft, StoreMaintenance? store) : IWriteCheck
{
    public WriteCheckResult Check(in Write write, TimeSpan now)
    {
        FeatureLevel level = raft.Membership.Level;
        if (level >= FeatureLevel.Fifth || store is null) return default;
        ReadOnlySpan<byte> body = write.Command.Body;
        if (level >= FeatureLevel.Second && StoreCommand.IsTransaction(body) && TxnRules.NeedsFifthLevel(store.Engine.Parser.Read(body)))
            return Rejection.NeedsLevel($"Transactions of more than {StoreLimits.OperationsMax} operations", FeatureLevel.Fifth);
        if (level < FeatureLevel.Fourth && AccessCommand.IsOfService(body)) return Rejection.ServicePermissionsNeedUpgrade;
        bool needsSecond = StoreCommand.IsIn(body) || AccessCommand.IsIn(body) || write.Command.Caller != default;
        return level < FeatureLevel.Second && needsSecond ? Rejection.StoreNeedsUpgrade : null;
    }
}
