using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;

namespace DEngine.Core.Memory;

/// <summary>
/// Computes the maximum that a command can add to the store. Conditions are not evaluated, and deletions are not subtracted, because earlier entries may still
/// change the state.
/// </summary>
internal readonly struct StoreGrowth
{
    /// <summary>
    /// The maximum ratio of the data that a command adds to its length. A put of 5 bytes with a time to live adds a key, a lease and an attachment.
    /// </summary>
    public const int FactorMax = 144;

    private readonly StoreEngine _present;
    private readonly bool _isNet;

    private StoreGrowth(StoreEngine present, bool isNet) => (_present, _isNet) = (present, isNet);

    /// <summary>Returns the growth of a command, assuming that each of its keys is new.</summary>
    /// <param name="command">The command without its caller mark.</param>
    /// <param name="present">The store, which provides the values that puts keep unchanged.</param>
    public static StoreSize Gross(ReadOnlySpan<byte> command, StoreEngine present) => new StoreGrowth(present, isNet: false).Of(command);

    /// <summary>Returns the growth of a command beyond what its keys use now.</summary>
    public static StoreSize Net(ReadOnlySpan<byte> command, StoreEngine present) => new StoreGrowth(present, isNet: true).Of(command);

    private StoreSize Of(ReadOnlySpan<byte> command)
    {
        if (KeyValueCommand.TryRead(command, out KeyValueCommand simple))
            return simple.Operation == KeyValueOperation.Delete ? default : OfPut(simple.Key, simple.Value.Length, PutOptions.Default);
        return _present.Parser.Read(command) switch
        {
            StoreCommand.Transact transact => Of(transact.Transaction),
            StoreCommand.Grant => new StoreSize(StoreSize.LeaseBytes, 0),
            _ => default,
        };
    }

    private StoreSize Of(TxnOperation operation)
    {
        if (operation is PutOperation put) return OfPut(put.Key.Span, put.Value.Length, put.Options);
        if (operation is not Txn transaction) return default;
        (StoreSize success, StoreSize failure) = (Sum(transaction.Success), Sum(transaction.Failure));
        return new StoreSize(Math.Max(success.IndexBytes, failure.IndexBytes), Math.Max(success.ValueBytes, failure.ValueBytes));
    }

    private StoreSize Sum(IEnumerable<TxnOperation> operations)
    {
        StoreSize sum = default;
        foreach (TxnOperation operation in operations) sum += Of(operation);
        return sum;
    }

    private StoreSize OfPut(ReadOnlySpan<byte> key, int valueBytes, PutOptions options)
    {
        if (options.KeepValue && _present.Keys.Live.Find(key) is { } kept) valueBytes = kept.ValueLength;
        Row? current = _isNet ? _present.Keys.Live.Find(key) : null;
        LeaseRecord? lease = current is { Lease: not 0 } ? _present.Leases.Find(current.Value.Lease) : null;
        long index = current is null ? key.Length + StoreSize.KeyOverheadBytes : 0;
        if (lease is null && (options.Lease != 0 || options.TimeToLive is not null)) index += StoreSize.AttachmentBytesOf(key.Length);
        if (options.TimeToLive is not null && lease is not { IsImplicit: true, Keys.Count: 1 }) index += StoreSize.LeaseBytes;
        return new StoreSize(index, current is null ? valueBytes : Math.Max(0, valueBytes - current.Value.ValueLength));
    }
}
