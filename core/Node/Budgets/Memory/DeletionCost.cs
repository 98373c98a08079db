using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;

namespace DEngine.Core.Memory;

/// <summary>
/// The most memory that applying a command's deletions takes: a short command can leave a tombstone for each of 200,000 keys. Conditions are not looked at, so
/// the more costly branch of a transaction counts.
/// </summary>
internal sealed class DeletionCost
{
    private readonly StoreEngine _present;
    private readonly long _bytesMax;
    private int _keys;

    private DeletionCost(StoreEngine present, long bytesMax) => (_present, _bytesMax) = (present, bytesMax);

    /// <summary>Counting stops soon after it has passed the limit, so that a refusal is cheap.</summary>
    public long Bytes { get; private set; }

    /// <summary>The command deletes a range or a lease, and so keys that it does not name. Without one, its cost is bounded by its own length.</summary>
    public bool HasRange { get; private set; }

    /// <param name="command">Without its caller's mark, and no plain put or swap.</param>
    /// <param name="present">Has the keys.</param>
    /// <param name="bytesMax">The limit.</param>
    /// <param name="areLeasesPaid">The data budget has room for the end of every lease, so a revocation costs nothing more.</param>
    public static DeletionCost Of(ReadOnlySpan<byte> command, StoreEngine present, long bytesMax, bool areLeasesPaid)
    {
        var cost = new DeletionCost(present, bytesMax);
        cost.Bytes = KeyValueCommand.TryRead(command, out KeyValueCommand simple) ? StoreSize.DeletionBytesOf(simple.Key.Length) : present.Parser.Read(command) switch
        {
            StoreCommand.Transact transact => cost.Add(0, transact.Transaction),
            StoreCommand.Revoke revoke when !areLeasesPaid && present.Leases.Find(revoke.Id) is { } lease => cost.AddRange(0, lease.Keys.Select(static key => key.Length)),
            _ => 0,
        };
        return cost;
    }

    private long Add(long bytes, TxnOperation operation) => operation switch
    {
        DeleteOperation { Keys.IsSingleKey: true } delete => bytes + StoreSize.DeletionBytesOf(delete.Keys.Start.Length),
        DeleteOperation delete => AddRange(bytes, TreeReader.Range(_present.Keys.Live.Present, delete.Keys).Select(static record => record.KeyLength)),
        Txn transaction => Math.Max(transaction.Success.Aggregate(bytes, Add), transaction.Failure.Aggregate(bytes, Add)),
        _ => bytes,
    };

    private long AddRange(long bytes, IEnumerable<int> keyLengths)
    {
        HasRange = true;
        foreach (int length in keyLengths)
        {
            // Two branches with all the keys that a revision may have bound the loop's time. A command with more is too large.
            if (bytes > _bytesMax || ++_keys > 2 * StoreLimits.KeysPerRevisionMax) return _bytesMax + 1;
            bytes += StoreSize.DeletionBytesOf(length);
        }

        return bytes;
    }
}
