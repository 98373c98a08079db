using System.Runtime.CompilerServices;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Store;
using DEngine.Threads;

namespace DEngine;

/// <summary>
/// Extension methods for common range reads and transactions. They throw the same exceptions as <see cref="IKeyValueClient.GetRangeAsync"/> and
/// <see cref="IKeyValueClient.CommitAsync"/>.
/// </summary>
public static class StoreExtensions
{
    /// <summary>Sets the value of a key with a time to live (TTL). The key is deleted when the TTL elapses, unless it is put again first.</summary>
    /// <returns>The key's new revision.</returns>
    public static ValueTask<long> PutAsync(
        this IKeyValueClient client, StoreBytes key, StoreBytes value, TimeSpan timeToLive, CancellationToken cancellationToken = default) =>
        PutAsync(client, key, value, new PutOptions { TimeToLive = timeToLive }, cancellationToken);

    /// <summary>Sets the value of a key, with a lease or a time to live (TTL).</summary>
    /// <returns>The key's new revision.</returns>
    public static ValueTask<long> PutAsync(
        this IKeyValueClient client, StoreBytes key, StoreBytes value, PutOptions options, CancellationToken cancellationToken = default) =>
        CallAsync(client, () => client.CommitAsync(Txn.Do(Txn.Put(key, value, options)), null, cancellationToken), static result => result.Revision);

    /// <summary>Reads a key as it was at a revision.</summary>
    /// <returns>The entry, or null if the key did not exist at that revision.</returns>
    public static ValueTask<KeyValueEntry?> GetAtAsync(
        this IKeyValueClient client, StoreBytes key, long revision, CancellationToken cancellationToken = default) =>
        CallAsync(
            client,
            () => client.GetRangeAsync(KeyRange.Key(key), new RangeOptions { Revision = revision }, cancellationToken),
            static page => page.Entries is [var entry] ? entry : default(KeyValueEntry?));

    /// <summary>Reads up to 128 keys at one revision.</summary>
    /// <returns>One entry for each key, in the order of the keys. The entry is null if the key does not exist.</returns>
    public static ValueTask<IReadOnlyList<KeyValueEntry?>> GetManyAsync(
        this IKeyValueClient client, IEnumerable<StoreBytes> keys, ReadConsistency? consistency = null, CancellationToken cancellationToken = default) =>
        CallAsync<TxnResult, IReadOnlyList<KeyValueEntry?>>(
            client, () => client.CommitAsync(GetsOf(keys), consistency, cancellationToken),
            static result => [.. result.Responses.Select(static response => response.Entry)]);

    /// <summary>
    /// Enumerates all entries of a range in key order, at a single revision. The range can be of any size, because it is read one page at a time.
    /// </summary>
    /// <param name="client">The key-value client.</param>
    /// <param name="keys">The range to read.</param>
    /// <param name="options">The read options. The limit sets the page size. Descending order, filters, keys-only reads and a revision are supported.</param>
    /// <param name="cancellationToken">Cancels the enumeration.</param>
    /// <exception cref="RevisionCompactedException">The revision was compacted before the scan finished.</exception>
    public static async IAsyncEnumerable<KeyValueEntry> ScanAllAsync(
        this IKeyValueClient client, KeyRange keys, RangeOptions? options = null, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        options ??= RangeOptions.Default;
        if (options.OrderBy != RangeOrder.Key || options.CountOnly || options.WithCount)
            throw new InvalidRequestException("ScanAllAsync supports only key order, and cannot count keys. Use GetRangeAsync to sort or count.");
        while (true)
        {
            RangeResult page = await client.GetRangeAsync(keys, options, cancellationToken).ConfigureAwait(false);
            foreach (KeyValueEntry entry in page.Entries) yield return entry;
            if (!page.More) yield break;
            keys = keys.After(page.Entries[^1].Key, options.Descending);
            options = options with { Revision = page.Revision, Consistency = ReadConsistency.Eventual };
        }
    }

    /// <summary>Deletes all keys of a range, up to 200,000, in one revision.</summary>
    /// <returns>The number of deleted keys, and the revision.</returns>
    public static ValueTask<DeleteResult> DeleteRangeAsync(this IKeyValueClient client, KeyRange keys, CancellationToken cancellationToken = default) =>
        CallAsync(
        client, () => client.CommitAsync(Txn.Do(Txn.Delete(keys)), null, cancellationToken),
        static result => new DeleteResult(result.Responses[0].Deleted, result.Revision));

    /// <summary>
    /// Deletes all keys of a range of any size, in batches of one revision each. The deletion is not atomic, and a key that is put in the meantime may remain.
    /// This method requires read permission as well as write permission, and can be called again after an error.
    /// </summary>
    /// <returns>The number of deleted keys, and the revision of the last batch.</returns>
    public static ValueTask<DeleteResult> DeleteAllAsync(this IKeyValueClient client, KeyRange keys, CancellationToken cancellationToken = default) =>
        RangeDeletion.AllAsync(client, keys, cancellationToken);

    /// <summary>Deletes a key if it has the expected value.</summary>
    public static ValueTask<ConditionalResult> CompareAndDeleteAsync(
        this IKeyValueClient client, StoreBytes key, StoreBytes expected, CancellationToken cancellationToken = default) =>
        DeleteIfAsync(client, KeyRange.Key(key), Txn.Value(KeyRange.Key(key)).Is(expected), cancellationToken);

    /// <summary>Deletes a key if its last change has the expected revision.</summary>
    public static ValueTask<ConditionalResult> CompareAndDeleteAsync(
        this IKeyValueClient client, StoreBytes key, long revision, CancellationToken cancellationToken = default) =>
        DeleteIfAsync(client, KeyRange.Key(key), Txn.Revision(KeyRange.Key(key)).Is(revision), cancellationToken);

    private static Call<ConditionalResult> DeleteIfAsync(IKeyValueClient client, KeyRange key, TxnCondition condition, CancellationToken cancellationToken) =>
        CallAsync(
        client,
        () => client.CommitAsync(Txn.If(condition).Then(Txn.Delete(key)), null, cancellationToken),
        static result => new ConditionalResult(result is { Succeeded: true, Responses: [{ Deleted: > 0 }] }, result.Revision));

    private static Txn GetsOf(IEnumerable<StoreBytes> keys)
    {
        TxnOperation[] gets = [.. keys.Select(static key => Txn.Get(KeyRange.Key(key)))];
        return gets.Length <= StoreLimits.OperationsMax ? Txn.Do(gets) : throw new InvalidRequestException(
            $"GetManyAsync reads at most {StoreLimits.OperationsMax} keys, not {gets.Length}. Request fewer keys, or read a range.", ErrorCodes.TooLarge);
    }

    /// <summary>
    /// Makes a call and converts its result without using the thread pool, so that a caller can block on it as safely as on the client's own calls.
    /// </summary>
    private static async Call<TResult> CallAsync<T, TResult>(IKeyValueClient client, Func<ValueTask<T>> call, Func<T, TResult> resultOf)
    {
        ArgumentNullException.ThrowIfNull(client);
        return resultOf(await Call.Of(call()));
    }
}
