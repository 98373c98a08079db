using DEngine.Core.StateMachine.Control;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Quotas;

namespace DEngine.Core.DiskSpace;

/// <summary>
/// Distinguishes the entries that add data from those that a full disk still accepts: deletions and compactions, and what an operator needs in order to send
/// them, such as sessions, authentication commands and lease renewals (D7).
/// </summary>
internal static class DiskGrowth
{
    /// <summary>
    /// Returns true if an entry may add data. Use it only on a node with a key-value store. The commands of an application's state machines count as growth
    /// here, because only their own code can tell otherwise.
    /// </summary>
    public static bool IsCausedBy(in UnwrappedCommand unwrapped)
    {
        if (!unwrapped.HasEnvelope) return unwrapped.Kind == EntryKind.Command;
        ReadOnlySpan<byte> command = unwrapped.Body;
        if (unwrapped.Envelope.Closes || AccessCommand.IsIn(command) || QuotaCommand.IsIn(command)
            || MachineControl.IsIn(command) || RevisionMarker.IsIn(command)) return false;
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
