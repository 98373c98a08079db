using System.Runtime.CompilerServices;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;

namespace DEngine;

/// <summary>Common ranges and transactions, each in one call. Errors are those of <see cref="IKeyValueClient.GetRangeAsync"/> and <see cref="IKeyValueClient.CommitAsync"/>.</summary>
public static class StoreExtensions
{
    /// <summary>Sets the value of a key that is deleted after a time, unless it is put again.</summary>
    /// <returns>The key's new revision.</returns>
    public static ValueTask<long> PutAsync(
        this IKeyValueClient client, StoreBytes key, StoreBytes value, TimeSpan timeToLive, CancellationToken cancellationToken = default) =>
        client.PutAsync(key, value, new PutOptions { TimeToLive = timeToLive }, cancellationToken);

    /// <summary>Sets the value of a key, with a lease or a time to live.</summary>
    /// <returns>The key's new revision.</returns>
    public static async ValueTask<long> PutAsync(
        this IKeyValueClient client, StoreBytes key, StoreBytes value, PutOptions options, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return (await client.CommitAsync(Txn.Do(Txn.Put(key, value, options)), null, cancellationToken).ConfigureAwait(false)).Revision;
    }

    /// <summary>Reads a key as it was at a revision.</summary>
    /// <returns>Null: it did not exist then.</returns>
    public static async ValueTask<KeyValueEntry?> GetAtAsync(this IKeyValueClient client, StoreBytes key, long revision, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        RangeResult page = await client.GetRangeAsync(KeyRange.Key(key), new RangeOptions { Revision = revision }, cancellationToken).ConfigureAwait(false);
        return page.Entries is [var entry] ? entry : null;
    }

    /// <summary>Reads up to 128 keys at one revision.</summary>
    /// <returns>One for each key, in their order; null for a key that does not exist.</returns>
    public static async ValueTask<IReadOnlyList<KeyValueEntry?>> GetManyAsync(
        this IKeyValueClient client, IEnumerable<StoreBytes> keys, ReadConsistency? consistency = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        TxnOperation[] gets = [.. keys.Select(static key => Txn.Get(KeyRange.Key(key)))];
        if (gets.Length > StoreLimits.OperationsMax)
            throw new InvalidRequestException($"GetManyAsync reads at most {StoreLimits.OperationsMax} keys, not {gets.Length}. Ask for fewer, or read a range.", ErrorCodes.TooLarge);
        TxnResult result = await client.CommitAsync(Txn.Do(gets), consistency, cancellationToken).ConfigureAwait(false);
        return [.. result.Responses.Select(static response => response.Entry)];
    }

    /// <summary>All entries of a range in order of key, however many, as they were at one revision. It reads them a page at a time.</summary>
    /// <param name="client">The store.</param>
    /// <param name="keys">What to read.</param>
    /// <param name="options">Its limit is the size of a page. It may descend, filter, leave values out and name a revision.</param>
    /// <param name="cancellationToken">Stops the reading.</param>
    /// <exception cref="RevisionCompactedException">The scan has taken longer than the store keeps history.</exception>
    public static async IAsyncEnumerable<KeyValueEntry> ScanAllAsync(
        this IKeyValueClient client, KeyRange keys, RangeOptions? options = null, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        options ??= RangeOptions.Default;
        if (options.OrderBy != RangeOrder.Key || options.CountOnly || options.WithCount)
            throw new InvalidRequestException("A scan goes in order of key, and does not count. GetRangeAsync sorts and counts.");
        while (true)
        {
            RangeResult page = await client.GetRangeAsync(keys, options, cancellationToken).ConfigureAwait(false);
            foreach (KeyValueEntry entry in page.Entries) yield return entry;
            if (!page.More) yield break;
            keys = keys.Behind(page.Entries[^1].Key, options.Descending);
            options = options with { Revision = page.Revision, Consistency = ReadConsistency.Eventual };
        }
    }

    /// <summary>Deletes all keys of a range, up to 200,000, in one revision.</summary>
    /// <returns>How many there were, and the revision.</returns>
    public static async ValueTask<DeleteResult> DeleteRangeAsync(this IKeyValueClient client, KeyRange keys, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        TxnResult result = await client.CommitAsync(Txn.Do(Txn.Delete(keys)), null, cancellationToken).ConfigureAwait(false);
        return new DeleteResult(result.Responses[0].Deleted, result.Revision);
    }

    /// <summary>Deletes a key if it has the expected value.</summary>
    public static ValueTask<ConditionalResult> CompareAndDeleteAsync(
        this IKeyValueClient client, StoreBytes key, StoreBytes expected, CancellationToken cancellationToken = default) =>
        DeleteIfAsync(client, KeyRange.Key(key), Txn.Value(KeyRange.Key(key)).Is(expected), cancellationToken);

    /// <summary>Deletes a key if its last change has the expected revision.</summary>
    public static ValueTask<ConditionalResult> CompareAndDeleteAsync(
        this IKeyValueClient client, StoreBytes key, long revision, CancellationToken cancellationToken = default) =>
        DeleteIfAsync(client, KeyRange.Key(key), Txn.Revision(KeyRange.Key(key)).Is(revision), cancellationToken);

    private static async ValueTask<ConditionalResult> DeleteIfAsync(IKeyValueClient client, KeyRange key, TxnCondition condition, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(client);
        TxnResult result = await client.CommitAsync(Txn.If(condition).Then(Txn.Delete(key)), null, cancellationToken).ConfigureAwait(false);
        return new ConditionalResult(result is { Succeeded: true, Responses: [{ Deleted: > 0 }] }, result.Revision);
    }
}
