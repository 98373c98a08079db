using DEngine.Core.StateMachine.Control;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Quotas;

namespace DEngine.Core.DiskSpace;

/// <summary>
/// Tells the entries that add data from those that a full disk still takes: deletions and compactions, and what an operator needs to send them, such as
/// sessions, logins and renewals (D7).
/// </summary>
internal static class DiskGrowth
{
    /// <summary>Only for a node with a key-value store. The commands of an application's state machines count as growth here: only their own code knows better.</summary>
    public static bool IsCausedBy(in UnwrappedCommand unwrapped)
    {
        if (!unwrapped.HasEnvelope) return unwrapped.Kind == EntryKind.Command;
        ReadOnlySpan<byte> command = unwrapped.Body;
        if (unwrapped.Envelope.Closes || AccessCommand.IsIn(command) || QuotaCommand.IsIn(command) || MachineControl.IsIn(command) || RevisionMarker.IsIn(command)) return false;
        if (KeyValueCommand.TryRead(command, out KeyValueCommand simple)) return simple.Operation != KeyValueOperation.Delete;
        return StoreCommand.TryRead(command) switch
        {
            StoreCommand.Transact transact => HasPut(transact.Transaction),
            StoreCommand.Renew or StoreCommand.Revoke or StoreCommand.Compact or StoreCommand.Maintain => false,
            _ => true,
        };
    }

    private static bool HasPut(TxnOperation operation) =>
        operation is PutOperation || (operation is Txn transaction && (Array.Exists(transaction.Success, HasPut) || Array.Exists(transaction.Failure, HasPut)));
}
