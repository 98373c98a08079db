using DEngine.Protocol.KeyValue;

namespace DEngine.Core.StateMachine.KeyValue;

/// <content>Transactions. Every reason to reject a transaction is checked before its first change, so no transaction is partly applied (V2).</content>
internal sealed partial class StoreEngine
{
    private StoreReply Transact(Txn transaction, in ApplyContext context)
    {
        var steps = new TxnSteps(transaction, Keys.Live.Current, Held);

        // No step deletes a key that another step puts, so the keys to delete can be listed in advance.
        long[]?[] deletions = new long[steps.Operations.Count][];
        for (int step = 0; step < deletions.Length; step++)
        {
            if (steps.Operations[step] is DeleteOperation delete) deletions[step] = [.. steps.Visit(delete.Keys).Select(static row => row.Address)];
        }

        _ = steps.KeptValues();
        Work += steps.Work;
        if (steps.IsTooLarge) return Rejected(StoreStatus.TooManyKeys);
        if ((RejectionOf(steps.Operations) ?? RejectionByQuota(steps.Operations, deletions)) is { } rejection) return rejection;

        for (int step = 0; step < steps.Operations.Count; step++)
        {
            if (steps.Operations[step] is PutOperation put) steps.Numbers[step] = Put(put, context, step);
            if (deletions[step] is { } addresses) steps.Numbers[step] = Delete(addresses, step);
        }

        return Done([.. steps.Numbers]) with { Succeeded = steps.Succeeded };
    }

    /// <returns>The number of keys that still existed.</returns>
    private int Delete(long[] addresses, int step) => addresses.Count(address => Delete(Keys.Rows.Table.KeyOf(address), step));

    /// <summary>
    /// Returns the reply that rejects the operations, or null if they are valid. A get at a revision that is not retained rejects the whole transaction here,
    /// on every replica, although only one replica will execute the get.
    /// </summary>
    private StoreReply? RejectionOf(List<TxnOperation> operations)
    {
        int attached = 0;
        foreach (TxnOperation operation in operations)
        {
            if (operation is GetOperation get && RejectionOfRevision(get.Options.Revision) is { } rejection) return rejection;
            if (operation is not PutOperation { Options: var options } put) continue;
            if ((options.KeepValue || options.KeepLease) && Keys.Live.Find(put.Key.Span) is null) return Rejected(StoreStatus.KeyNotFound);
            if (options.Lease == 0) continue;
            if (Leases.Find(options.Lease) is not { } lease) return Rejected(StoreStatus.LeaseNotFound, options.Lease);
            if (Keys.Live.Find(put.Key.Span)?.Lease != lease.Id && lease.Keys.Count + ++attached > StoreLimits.KeysPerRevisionMax)
                return Rejected(StoreStatus.TooManyKeys);
        }

        return null;
    }

    /// <summary>
    /// Returns the reply that rejects the operations for exceeding the quota, or null. A transaction without a put is always accepted, so that a full store can
    /// be emptied.
    /// </summary>
    private StoreReply? RejectionByQuota(List<TxnOperation> operations, long[]?[] deletions)
    {
        if (_header.QuotaBytes == 0 || !operations.Exists(static operation => operation is PutOperation)) return null;
        long moreBytes = -deletions.SelectMany(static addresses => addresses ?? []).Distinct().Sum(address => VersionedKeys.BytesOf(Keys.Rows.Table[address]));
        foreach (PutOperation put in operations.OfType<PutOperation>().Where(static put => !put.Options.KeepValue))
            moreBytes += put.Key.Length + put.Value.Length - (Keys.Live.Find(put.Key.Span) is { } current ? VersionedKeys.BytesOf(current) : 0);
        return ExceedsQuota(moreBytes) ? Rejected(StoreStatus.QuotaExceeded, _header.QuotaBytes) : null;
    }

    /// <returns>The ID of the lease that was created for the put, or 0 if none was.</returns>
    private long Put(PutOperation put, in ApplyContext context, int step)
    {
        PutOptions options = put.Options;
        Row kept = options.KeepValue || options.KeepLease ? Keys.Live.Find(put.Key.Span)!.Value : default;
        long made = options.TimeToLive is { } timeToLive ? AddLease(Leases.NewId(context, step), TxnCodec.Milliseconds(timeToLive), isImplicit: true) : 0;
        long lease = options.KeepLease ? kept.Lease : made != 0 ? made : options.Lease;

        // A large value that is kept is shared, because otherwise a command of a few bytes could cost a megabyte of memory. A small value is copied, because
        // sharing it would keep its old slab alive.
        if (options.KeepValue && Held.Load(kept) is var value)
            Put(put.Key.Span, value.Span, lease, step, value.Length < SlabValues.LargeBytesMin ? default : value);
        else Put(put.Key.Span, put.Value.Span, lease, step, _payload);
        if (options.KeepValue) KeptBytes += kept.ValueLength;
        return made;
    }
}
