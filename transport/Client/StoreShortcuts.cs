using DEngine.Protocol.Messages;
using DEngine.Threads;

namespace DEngine;

/// <summary>The store's calls with strings and bytes in any mix, and with a token in place of their options. Errors are those of <see cref="IKeyValueClient"/>.</summary>
/// <remarks>
/// Each has a parameter that needs a conversion, such as <see cref="StoreBytes"/> or a nullable range. So where an argument such as <c>default</c> or
/// <c>new() { … }</c> fits the longer form too, the compiler takes that one.
/// </remarks>
public static class StoreShortcuts
{
    /// <inheritdoc cref="IKeyValueClient.PutAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    public static ValueTask<long> PutAsync(this IKeyValueClient client, StoreBytes key, StoreBytes value, CancellationToken cancellationToken = default) =>
        Checked(client).PutAsync(key.Memory, value.Memory, cancellationToken);

    /// <summary>Reads a key; null: there is none.</summary>
    public static ValueTask<KeyValueEntry?> GetAsync(this IKeyValueClient client, StoreBytes key, CancellationToken cancellationToken) =>
        Checked(client).GetAsync(key.Memory, null, cancellationToken);

    /// <summary>Sets the value of a key that does not exist. Does not succeed, and changes nothing, when it exists.</summary>
    public static ValueTask<ConditionalResult> PutIfAbsentAsync(this IKeyValueClient client, StoreBytes key, StoreBytes value, CancellationToken cancellationToken = default) =>
        client.CompareAndSwapAsync(key, expected: null, value, cancellationToken);

    /// <summary>Sets the value of a key that does not exist, with a lease or a time to live.</summary>
    public static ValueTask<ConditionalResult> PutIfAbsentAsync(
        this IKeyValueClient client, StoreBytes key, StoreBytes value, PutOptions options, CancellationToken cancellationToken = default) =>
        client.CompareAndSwapAsync(key, expected: null, value, options, cancellationToken);

    /// <summary>Sets the value of a key if it has the expected one; null: if it does not exist.</summary>
    public static ValueTask<ConditionalResult> CompareAndSwapAsync(
        this IKeyValueClient client, StoreBytes key, ExpectedValue? expected, StoreBytes value, CancellationToken cancellationToken = default) =>
        Checked(client).CompareAndSwapAsync(key.Memory, expected?.Bytes, value.Memory, cancellationToken);

    /// <summary>Sets the value of a key, with a lease or a time to live, if it has the expected one; null: if it does not exist.</summary>
    public static ValueTask<ConditionalResult> CompareAndSwapAsync(
        this IKeyValueClient client, StoreBytes key, ExpectedValue? expected, StoreBytes value, PutOptions options, CancellationToken cancellationToken = default)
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

    /// <summary>All entries of a range in order of key, however many, as they were at one revision.</summary>
    public static IAsyncEnumerable<KeyValueEntry> ScanAllAsync(this IKeyValueClient client, KeyRange? keys, CancellationToken cancellationToken) =>
        client.ScanAllAsync(keys ?? throw new ArgumentNullException(nameof(keys)), null, cancellationToken);

    /// <inheritdoc cref="StoreExtensions.GetManyAsync"/>
    public static ValueTask<IReadOnlyList<KeyValueEntry?>> GetManyAsync(this IKeyValueClient client, IEnumerable<StoreBytes> keys, CancellationToken cancellationToken) =>
        client.GetManyAsync(keys, null, cancellationToken);

    /// <inheritdoc cref="StoreExtensions.GetManyAsync"/>
    public static ValueTask<IReadOnlyList<KeyValueEntry?>> GetManyAsync<TKeys>(this IKeyValueClient client, TKeys keys, CancellationToken cancellationToken = default)
        where TKeys : IEnumerable<string> => client.GetManyAsync(keys, null, cancellationToken);

    /// <inheritdoc cref="StoreExtensions.GetManyAsync"/>
    public static ValueTask<IReadOnlyList<KeyValueEntry?>> GetManyAsync<TKeys>(
        this IKeyValueClient client, TKeys keys, ReadConsistency? consistency, CancellationToken cancellationToken = default)
        where TKeys : IEnumerable<string> => StoreExtensions.GetManyAsync(client, keys.Select(static key => (StoreBytes)key), consistency, cancellationToken);

    /// <summary>Runs a transaction: all its effects or none.</summary>
    public static ValueTask<TxnResult> CommitAsync(this IKeyValueClient client, Txn transaction, CancellationToken cancellationToken) =>
        Checked(client).CommitAsync(transaction, null, cancellationToken);

    /// <inheritdoc cref="IKeyValueClient.WatchAsync"/>
    public static IAsyncEnumerable<WatchBatch> WatchAsync(this IKeyValueClient client, KeyRange keys, CancellationToken cancellationToken) =>
        Checked(client).WatchAsync(keys, null, cancellationToken);

    /// <summary>Opens a watch of the changes from now on, and waits until it is established. The caller disposes of it.</summary>
    public static ValueTask<KeyWatch> OpenWatchAsync(this IKeyValueClient client, KeyRange? keys, CancellationToken cancellationToken) =>
        client.OpenWatchAsync(keys ?? throw new ArgumentNullException(nameof(keys)), null, cancellationToken);

    /// <summary>Makes a lease that the caller has to renew.</summary>
    public static ValueTask<LeaseInfo> GrantLeaseAsync(this IKeyValueClient client, TimeSpan timeToLive, CancellationToken cancellationToken) =>
        Checked(client).GrantLeaseAsync(timeToLive, 0, cancellationToken);

    /// <summary>What is left of a lease; null: it has ended, or never existed.</summary>
    public static ValueTask<LeaseInfo?> GetLeaseAsync(this IKeyValueClient client, long id, CancellationToken cancellationToken) =>
        Checked(client).GetLeaseAsync(id, false, cancellationToken);

    /// <summary>Waits for a lock, but only so long for other holders. A free lock is taken however short the timeout is.</summary>
    /// <returns>Null: another caller still holds it.</returns>
    /// <exception cref="DEngineException">The lock is not held; asking again is always safe.</exception>
    public static ValueTask<KeyLock?> TryLockAsync(this IKeyValueClient client, ReadOnlySpan<char> name, TimeSpan timeout, CancellationToken cancellationToken = default) =>
        client.TryLockAsync(name, timeout, new KeyLockOptions(), cancellationToken);

    /// <inheritdoc cref="TryLockAsync(IKeyValueClient, ReadOnlySpan{char}, TimeSpan, CancellationToken)"/>
    public static ValueTask<KeyLock?> TryLockAsync(
        this IKeyValueClient client, ReadOnlySpan<char> name, TimeSpan timeout, KeyLockOptions options, CancellationToken cancellationToken = default)
    {
        if (timeout != Timeout.InfiniteTimeSpan) ArgumentOutOfRangeException.ThrowIfLessThan(timeout, TimeSpan.Zero);
        return Call.Map(LockContender.AcquireAsync(client, name.ToString(), default, options, timeout, cancellationToken), static owner => owner is null ? null : new KeyLock(owner));
    }

    private static IKeyValueClient Checked(IKeyValueClient client) => client ?? throw new ArgumentNullException(nameof(client));
}
