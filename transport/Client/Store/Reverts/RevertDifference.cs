using System.Runtime.CompilerServices;
using DEngine.Protocol.Messages;

namespace DEngine.Store;

/// <summary>Compares a past state of a range with the current one. It holds only one page of each, no matter how large the range is.</summary>
internal static class RevertDifference
{
    /// <param name="client">The key-value client.</param>
    /// <param name="keys">The range to compare.</param>
    /// <param name="past">The range's past entries, in key order, from the store's history or from an archive.</param>
    /// <param name="cancellationToken">Cancels the enumeration.</param>
    public static async IAsyncEnumerable<RevertChange> ReadAsync(
        IKeyValueClient client, KeyRange keys, IAsyncEnumerable<KeyValueEntry> past, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        IAsyncEnumerator<KeyValueEntry> then = past.GetAsyncEnumerator(cancellationToken);
        await using ConfiguredAsyncDisposable ending = then.ConfigureAwait(false);
        KeyValueEntry? old = await NextAsync().ConfigureAwait(false);
        await foreach (KeyValueEntry now in ReadPresentAsync(client, keys, cancellationToken).ConfigureAwait(false))
        {
            for (; old is { } gone && gone.Key.Span.SequenceCompareTo(now.Key.Span) < 0; old = await NextAsync().ConfigureAwait(false))
                yield return Missing(gone);
            KeyValueEntry? same = old is { } next && next.Key.Span.SequenceEqual(now.Key.Span) ? old : null;
            if (ChangeOf(same, now) is { } change) yield return change;
            if (same is not null) old = await NextAsync().ConfigureAwait(false);
        }

        for (; old is { } gone; old = await NextAsync().ConfigureAwait(false)) yield return Missing(gone);

        async ValueTask<KeyValueEntry?> NextAsync() => await then.MoveNextAsync().ConfigureAwait(false) ? then.Current : null;
    }

    /// <summary>Returns the changes whose keys are no longer in the state that the change left them in. The changes must be in key order.</summary>
    public static async IAsyncEnumerable<RevertChange> ReadUndoneAsync(
        IKeyValueClient client, KeyRange keys, IEnumerable<RevertChange> changes, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        IAsyncEnumerator<KeyValueEntry> present = ReadPresentAsync(client, keys, cancellationToken).GetAsyncEnumerator(cancellationToken);
        await using ConfiguredAsyncDisposable ending = present.ConfigureAwait(false);
        bool hasMore = await present.MoveNextAsync().ConfigureAwait(false);
        foreach (RevertChange change in changes)
        {
            while (hasMore && present.Current.Key.Span.SequenceCompareTo(change.Key.Span) < 0) hasMore = await present.MoveNextAsync().ConfigureAwait(false);
            if (!IsInEffect(change, hasMore && present.Current.Key.Span.SequenceEqual(change.Key.Span) ? present.Current : null)) yield return change;
        }
    }

    /// <param name="change">The change to one key.</param>
    /// <param name="now">The key's current entry, or null if the key does not exist.</param>
    public static bool IsInEffect(in RevertChange change, KeyValueEntry? now) =>
        change.Action == RevertAction.Delete ? now is null : now is { Lease: 0 } entry && entry.Value.Span.SequenceEqual(change.Value.Span);

    private static RevertChange Missing(in KeyValueEntry old) =>
        old.Lease != 0 ? new(RevertAction.Leased, old.Key, default, 0) : new(RevertAction.Restore, old.Key, old.Value, 0);

    private static RevertChange? ChangeOf(KeyValueEntry? old, in KeyValueEntry now) =>
        now.Lease != 0 || old is { Lease: not 0 } ? new(RevertAction.Leased, now.Key, default, now.Revision)
        : old is not { Value: var value } ? new(RevertAction.Delete, now.Key, default, now.Revision)
        : value.Span.SequenceEqual(now.Value.Span) ? null
        : new(RevertAction.Replace, now.Key, value, now.Revision);

    /// <summary>
    /// Reads the range's current entries. Each page comes from the newest state, so a compaction cannot interrupt the read. The pages need not be consistent
    /// with each other, because each key is compared again when it is written.
    /// </summary>
    private static async IAsyncEnumerable<KeyValueEntry> ReadPresentAsync(
        IKeyValueClient client, KeyRange keys, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        RangeOptions options = RevertPlan.Pages with { Consistency = ReadConsistency.Linearizable };
        while (true)
        {
            RangeResult page = await client.GetRangeAsync(keys, options, cancellationToken).ConfigureAwait(false);
            foreach (KeyValueEntry entry in page.Entries) yield return entry;
            if (!page.More) yield break;
            keys = keys.After(page.Entries[^1].Key, descending: false);
        }
    }
}
