using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;

namespace DEngine.Core.Memory;

/// <summary>
/// The maximum memory that applying a command's deletions can use. A short command can leave a tombstone for each of 200,000 keys. Conditions are not
/// evaluated, so the more expensive branch of a transaction is counted.
/// </summary>
internal sealed class DeletionCost
{
    private readonly StoreEngine _present;
    private readonly long _bytesMax;
    private int _keys;

    private DeletionCost(StoreEngine present, long bytesMax) => (_present, _bytesMax) = (present, bytesMax);

    /// <summary>The cost in bytes. Counting stops soon after the limit is exceeded, so that a rejection is cheap.</summary>
    public long Bytes { get; private set; }

    /// <summary>
    /// Whether the command deletes a range or a lease, and therefore keys that it does not name. Otherwise, its cost is bounded by its own length.
    /// </summary>
    public bool HasRange { get; private set; }

    /// <param name="command">The command without its caller mark. It must not be a plain put or swap.</param>
    /// <param name="present">The store with the current keys.</param>
    /// <param name="bytesMax">The limit.</param>
    /// <param name="areLeasesPaid">Whether the data budget already includes the memory for revoking every lease, so that a revocation costs no more.</param>
    public static DeletionCost Of(ReadOnlySpan<byte> command, StoreEngine present, long bytesMax, bool areLeasesPaid)
    {
        var cost = new DeletionCost(present, bytesMax);
        cost.Bytes = KeyValueCommand.TryRead(command, out KeyValueCommand simple)
            ? StoreSize.DeletionBytesOf(simple.Key.Length)
            : present.Parser.Read(command) switch
            {
                StoreCommand.Transact transact => cost.Add(0, transact.Transaction),
                StoreCommand.Revoke revoke when !areLeasesPaid && present.Leases.Find(revoke.Id) is { } lease =>
                    cost.AddRange(0, lease.Keys.Select(static key => key.Length)),
                _ => 0,
            };
        return cost;
    }

    private long Add(long bytes, TxnOperation operation) => operation switch
    {
        DeleteOperation { Keys.IsSingleKey: true } delete => bytes + StoreSize.DeletionBytesOf(delete.Keys.Start.Length),
        DeleteOperation delete => AddRange(bytes, TreeReader.Range(_present.Keys.Live.Current, delete.Keys).Select(static record => record.KeyLength)),
        Txn transaction => Math.Max(transaction.Success.Aggregate(bytes, Add), transaction.Failure.Aggregate(bytes, Add)),
        _ => bytes,
    };

    private long AddRange(long bytes, IEnumerable<int> keyLengths)
    {
        HasRange = true;
        foreach (int length in keyLengths)
        {
            // To bound the event loop's time, counting stops after two branches with the maximum number of keys per revision. A command with more keys is too
            // large.
            if (bytes > _bytesMax || ++_keys > 2 * StoreLimits.KeysPerRevisionMax) return _bytesMax + 1;
            bytes += StoreSize.DeletionBytesOf(length);
        }

        return bytes;
    }
}
