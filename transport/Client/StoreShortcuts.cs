using DEngine.Protocol.Messages;
using DEngine.Threads;

namespace DEngine;

/// <summary>
/// Overloads of the <see cref="IKeyValueClient"/> methods that accept any mix of strings and bytes, or a cancellation token in place of the options. They throw
/// the same exceptions.
/// </summary>
/// <remarks>
/// Each overload has a parameter that requires a conversion, such as <see cref="StoreBytes"/> or a nullable range. If an argument such as <c>default</c> or
/// <c>new() { … }</c> also matches the longer overload, the compiler therefore chooses the longer one.
/// </remarks>
public static class StoreShortcuts
{
    /// <inheritdoc cref="IKeyValueClient.PutAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    public static ValueTask<long> PutAsync(this IKeyValueClient client, StoreBytes key, StoreBytes value, CancellationToken cancellationToken = default) =>
        Checked(client).PutAsync(key.Memory, value.Memory, cancellationToken);

    /// <summary>Reads a key. Returns null if the key does not exist.</summary>
    public static ValueTask<KeyValueEntry?> GetAsync(this IKeyValueClient client, StoreBytes key, CancellationToken cancellationToken) =>
        Checked(client).GetAsync(key.Memory, null, cancellationToken);

    /// <summary>Creates a key if it does not exist. If it exists, nothing changes and <see cref="ConditionalResult.Succeeded"/> is false.</summary>
    public static ValueTask<ConditionalResult> PutIfAbsentAsync(
        this IKeyValueClient client, StoreBytes key, StoreBytes value, CancellationToken cancellationToken = default) =>
        client.CompareAndSwapAsync(key, expected: null, value, cancellationToken);

    /// <summary>
    /// Creates a key with a lease or a time to live (TTL), if the key does not exist. If it exists, nothing changes and
    /// <see cref="ConditionalResult.Succeeded"/> is false.
    /// </summary>
    public static ValueTask<ConditionalResult> PutIfAbsentAsync(
        this IKeyValueClient client, StoreBytes key, StoreBytes value, PutOptions options, CancellationToken cancellationToken = default) =>
        client.CompareAndSwapAsync(key, expected: null, value, options, cancellationToken);

    /// <summary>
    /// Atomically sets the value of a key if its current value equals the expected value. If the expected value is null, the key must not exist.
    /// </summary>
    public static ValueTask<ConditionalResult> CompareAndSwapAsync(
        this IKeyValueClient client, StoreBytes key, ExpectedValue? expected, StoreBytes value, CancellationToken cancellationToken = default) =>
        Checked(client).CompareAndSwapAsync(key.Memory, expected?.Bytes, value.Memory, cancellationToken);

    /// <summary>
    /// Atomically sets the value of a key, with a lease or a time to live (TTL), if its current value equals the expected value. If the expected value is null,
    /// the key must not exist.
    /// </summary>
    public static ValueTask<ConditionalResult> CompareAndSwapAsync(
        this IKeyValueClient client, StoreBytes key, ExpectedValue? expected,
        StoreBytes value, PutOptions options, CancellationToken cancellationToken = default)
    {
        TxnCondition condition = expected?.Bytes is { } bytes ? Txn.Value(KeyRange.Key(key)).Is(bytes) : Txn.Absent(KeyRange.Key(key));
        return Call.Map(
            Call.Of(Checked(client).CommitAsync(Txn.If(condition).Then(Txn.Put(key, value, options)), null, cancellationToken)),
            static result => new ConditionalResult(result.Succeeded, result.Revision));
    }

    /// <summary>Reads the first page of the keys that begin with a prefix.</summary>
    public static ValueTask<ScanPage> ScanAsync(this IKeyValueClient client, StoreBytes prefix, CancellationToken cancellationToken) =>
        Checked(client).ScanAsync(prefix.Memory, cancellationToken: cancellationToken);

    /// <summary>Reads the first page of a range.</summary>
    public static ValueTask<RangeResult> GetRangeAsync(this IKeyValueClient client, KeyRange keys, CancellationToken cancellationToken) =>
        Checked(client).GetRangeAsync(keys, null, cancellationToken);

    /// <summary>
    /// Enumerates all entries of a range in key order, at a single revision. The range can be of any size, because it is read one page at a time.
    /// </summary>
    public static IAsyncEnumerable<KeyValueEntry> ScanAllAsync(this IKeyValueClient client, KeyRange? keys, CancellationToken cancellationToken) =>
        client.ScanAllAsync(keys ?? throw new ArgumentNullException(nameof(keys)), null, cancellationToken);

    /// <inheritdoc cref="StoreExtensions.GetManyAsync"/>
    public static ValueTask<IReadOnlyList<KeyValueEntry?>> GetManyAsync(
        this IKeyValueClient client, IEnumerable<StoreBytes> keys, CancellationToken cancellationToken) =>
        client.GetManyAsync(keys, null, cancellationToken);

    /// <inheritdoc cref="StoreExtensions.GetManyAsync"/>
    public static ValueTask<IReadOnlyList<KeyValueEntry?>> GetManyAsync<TKeys>(
        this IKeyValueClient client, TKeys keys, CancellationToken cancellationToken = default)
        where TKeys : IEnumerable<string> => client.GetManyAsync(keys, null, cancellationToken);

    /// <inheritdoc cref="StoreExtensions.GetManyAsync"/>
    public static ValueTask<IReadOnlyList<KeyValueEntry?>> GetManyAsync<TKeys>(
        this IKeyValueClient client, TKeys keys, ReadConsistency? consistency, CancellationToken cancellationToken = default)
        where TKeys : IEnumerable<string> => StoreExtensions.GetManyAsync(client, keys.Select(static key => (StoreBytes)key), consistency, cancellationToken);

    /// <summary>Commits a transaction atomically. It is applied only once, even if the client has to retry it.</summary>
    public static ValueTask<TxnResult> CommitAsync(this IKeyValueClient client, Txn transaction, CancellationToken cancellationToken) =>
        Checked(client).CommitAsync(transaction, null, cancellationToken);

    /// <inheritdoc cref="IKeyValueClient.WatchAsync"/>
    public static IAsyncEnumerable<WatchBatch> WatchAsync(this IKeyValueClient client, KeyRange keys, CancellationToken cancellationToken) =>
        Checked(client).WatchAsync(keys, null, cancellationToken);

    /// <summary>Opens a watch on all changes to a key or range from now on, and waits until it is established. The caller must dispose the watch.</summary>
    public static ValueTask<KeyWatch> OpenWatchAsync(this IKeyValueClient client, KeyRange? keys, CancellationToken cancellationToken) =>
        client.OpenWatchAsync(keys ?? throw new ArgumentNullException(nameof(keys)), null, cancellationToken);

    /// <summary>Grants a lease that the caller must renew before its time to live (TTL) elapses.</summary>
    public static ValueTask<LeaseInfo> GrantLeaseAsync(this IKeyValueClient client, TimeSpan timeToLive, CancellationToken cancellationToken) =>
        Checked(client).GrantLeaseAsync(timeToLive, 0, cancellationToken);

    /// <summary>Gets the remaining TTL of a lease. Returns null if the lease has expired, has been revoked, or never existed.</summary>
    public static ValueTask<LeaseInfo?> GetLeaseAsync(this IKeyValueClient client, long id, CancellationToken cancellationToken) =>
        Checked(client).GetLeaseAsync(id, false, cancellationToken);

    /// <summary>
    /// Acquires a distributed lock, waiting up to a timeout for other holders to release it. A free lock is acquired no matter how short the timeout is.
    /// </summary>
    /// <returns>The lock, or null if another caller still holds it when the timeout elapses.</returns>
    /// <exception cref="DEngineException">The lock was not acquired. It is always safe to retry.</exception>
    public static ValueTask<KeyLock?> TryLockAsync(
        this IKeyValueClient client, ReadOnlySpan<char> name, TimeSpan timeout, CancellationToken cancellationToken = default) =>
        client.TryLockAsync(name, timeout, new KeyLockOptions(), cancellationToken);

    /// <inheritdoc cref="TryLockAsync(IKeyValueClient, ReadOnlySpan{char}, TimeSpan, CancellationToken)"/>
    public static ValueTask<KeyLock?> TryLockAsync(
        this IKeyValueClient client, ReadOnlySpan<char> name, TimeSpan timeout, KeyLockOptions options, CancellationToken cancellationToken = default)
    {
        if (timeout != Timeout.InfiniteTimeSpan) ArgumentOutOfRangeException.ThrowIfLessThan(timeout, TimeSpan.Zero);
        return Call.Map(LockContender.AcquireAsync(client, name.ToString(), default, options, timeout, cancellationToken), static owner => owner is null
            ? null
            : new KeyLock(owner));
    }

    private static IKeyValueClient Checked(IKeyValueClient client) => client ?? throw new ArgumentNullException(nameof(client));
}
