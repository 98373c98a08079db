using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;

namespace DEngine.Core.StateMachine.Access;

/// <summary>What one user may do: the one place that says which request needs which permission. What it does not name needs the root role. Immutable.</summary>
internal sealed class Rights
{
    private readonly KeySet _read;
    private readonly KeySet _write;

    public Rights(bool isRoot, IReadOnlyList<KeyPermission> permissions)
    {
        IsRoot = isRoot;
        (_read, _write) = (With(KeyAccess.Read), With(KeyAccess.Write));

        KeySet With(KeyAccess access) => new(isRoot ? [KeyRange.All] : permissions.Where(given => given.Access.HasFlag(access)).Select(static given => given.Keys));
    }

    public static Rights Root { get; } = new(isRoot: true, []);

    public bool IsRoot { get; }

    public bool MayRead(ReadOnlySpan<byte> key) => _read.Covers(key);

    public bool MayRead(KeyRange keys) => _read.Covers(keys);

    /// <param name="command">Without its caller's mark.</param>
    /// <param name="leases">Null off the loop, which leaves the keys of leases to the check when the command is applied.</param>
    public bool MayRun(ReadOnlySpan<byte> command, LeaseTable? leases)
    {
        if (IsRoot) return true;
        if (KeyValueCommand.TryRead(command, out KeyValueCommand simple))
            return _write.Covers(simple.Key) && (simple.Operation != KeyValueOperation.CompareAndSwap || _read.Covers(simple.Key));
        return StoreCommand.TryRead(command) switch
        {
            StoreCommand.Transact transact => MayRun(transact.Transaction, leases),
            StoreCommand.Grant => true,
            StoreCommand.Renew renew => renew.Ids.Distinct().All(id => MayUse(leases?.Find(id))),
            StoreCommand.Revoke revoke => MayUse(leases?.Find(revoke.Id)),
            _ => false,
        };
    }

    /// <param name="query">What is asked.</param>
    /// <param name="answer">Null before it is there.</param>
    public bool MayAsk(StoreQuery query, StoreAnswer? answer) => IsRoot || query switch
    {
        StoreQuery.Ranges ranges => ranges.Queries.All(range => MayRead(range.Keys)),
        StoreQuery.Scan scan => MayRead(KeyRange.Prefix(scan.Prefix)),
        StoreQuery.Evaluate evaluate => MayRun(evaluate.Transaction, leases: null),
        StoreQuery.Lease => answer is null || answer.Leases.All(lease => lease.Keys.All(key => MayRead(key.Span))),

        // A lease without keys is anyone's who knows its id.
        StoreQuery.Leases => MayRead(KeyRange.All),
        _ => false,
    };

    /// <summary>Both branches count, so that a refusal says nothing of the state.</summary>
    private bool MayRun(TxnOperation operation, LeaseTable? leases) => operation switch
    {
        GetOperation get => MayRead(get.Keys),
        PutOperation put => _write.Covers(put.Key.Span) && (!put.Options.WithPrevious || MayRead(put.Key.Span)) && MayUse(leases?.Find(put.Options.Lease)),
        DeleteOperation delete => _write.Covers(delete.Keys) && (!delete.WithPrevious || MayRead(delete.Keys)),
        Txn nested => nested.Conditions.All(condition => MayRead(condition.Keys)) && nested.Success.Concat(nested.Failure).All(step => MayRun(step, leases)),
        _ => false,
    };

    /// <summary>A lease decides how long its keys live. The look at its first and last key saves the walk where one permission covers all.</summary>
    private bool MayUse(LeaseRecord? lease) =>
        lease is null || lease.Keys.IsEmpty || _write.Covers(lease.Keys.Min, lease.Keys.Max) || lease.Keys.All(key => _write.Covers(key.AsSpan()));
}
