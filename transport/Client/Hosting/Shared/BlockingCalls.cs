namespace DEngine.Extensions;

/// <summary>
/// Lets one async method also serve a synchronous caller. If each of its calls has already completed when it is awaited, the method needs no thread pool
/// thread.
/// </summary>
internal static class BlockingCalls
{
    public static ValueTask<T> WaitIf<T>(this ValueTask<T> call, bool blocks) => blocks ? new ValueTask<T>(call.AsTask().GetAwaiter().GetResult()) : call;

    /// <summary>Reads all entries of a range like <see cref="StoreExtensions.ScanAllAsync"/>, with a linearizable read.</summary>
    public static async Task<List<KeyValueEntry>> ReadAllAsync(this IKeyValueClient store, KeyRange keys, bool blocks, CancellationToken cancellationToken)
    {
        List<KeyValueEntry> entries = [];
        var options = new RangeOptions { Consistency = Consistency.Linearizable };
        while (true)
        {
            RangeResult page = await store.GetRangeAsync(keys, options, cancellationToken).WaitIf(blocks).ConfigureAwait(false);
            entries.AddRange(page.Entries);
            if (!page.More) return entries;
            keys = KeyRange.Between((byte[])[.. page.Entries[^1].Key.Span, 0], keys.End);
            options = options with { Revision = page.Revision, Consistency = Consistency.Eventual };
        }
    }
}
