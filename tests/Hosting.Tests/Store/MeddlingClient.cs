using DEngine.Protocol.Messages;

namespace DEngine.Hosting.Tests.Store;

/// <summary>An application's decorator of a client, in which a test replaces single calls.</summary>
internal sealed class MeddlingClient(IKeyValueClient inner) : IKeyValueClient
{
    public Func<TimeSpan, long, CancellationToken, ValueTask<LeaseInfo>> Grant { get; set; } = inner.GrantLeaseAsync;

    public Func<long, CancellationToken, ValueTask<LeaseInfo?>> Renew { get; set; } = inner.RenewLeaseAsync;

    public Func<long, CancellationToken, ValueTask<bool>> Revoke { get; set; } = inner.RevokeLeaseAsync;

    public Func<Txn, ReadConsistency?, CancellationToken, ValueTask<TxnResult>> Commit { get; set; } = inner.CommitAsync;

    public Func<KeyRange, KeyWatchOptions?, CancellationToken, IAsyncEnumerable<WatchBatch>> Watch { get; set; } = inner.WatchAsync;

    public Func<KeyRange, RangeOptions?, CancellationToken, ValueTask<RangeResult>> GetRange { get; set; } = inner.GetRangeAsync;

    /// <summary>A call that never ends, and ignores its token.</summary>
    public static ValueTask<T> Hang<T>() => new(new TaskCompletionSource<T>().Task);

    public ValueTask<LeaseInfo?> RenewLeaseAsync(long id, CancellationToken cancellationToken = default) => Renew(id, cancellationToken);

    public ValueTask<bool> RevokeLeaseAsync(long id, CancellationToken cancellationToken = default) => Revoke(id, cancellationToken);

    public ValueTask<TxnResult> CommitAsync(Txn transaction, ReadConsistency? consistency = null, CancellationToken cancellationToken = default) =>
        Commit(transaction, consistency, cancellationToken);

    public IAsyncEnumerable<WatchBatch> WatchAsync(KeyRange keys, KeyWatchOptions? options = null, CancellationToken cancellationToken = default) =>
        Watch(keys, options, cancellationToken);

    public ValueTask<LeaseInfo> GrantLeaseAsync(TimeSpan timeToLive, long id = 0, CancellationToken cancellationToken = default) =>
        Grant(timeToLive, id, cancellationToken);

    public ValueTask<RangeResult> GetRangeAsync(KeyRange keys, RangeOptions? options = null, CancellationToken cancellationToken = default) =>
        GetRange(keys, options, cancellationToken);

    public ValueTask<long> PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException();

    public ValueTask<KeyValueEntry?> GetAsync(ReadOnlyMemory<byte> key, ReadConsistency? consistency = null, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException();

    public ValueTask<ConditionalResult> DeleteAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException();

    public ValueTask<ConditionalResult> CompareAndSwapAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException();

    public ValueTask<ScanPage> ScanAsync(
        ReadOnlyMemory<byte> prefix, ReadOnlyMemory<byte>? after = null, int limit = 1000, ReadConsistency? consistency = null,
        CancellationToken cancellationToken = default) => throw new NotSupportedException();
}
