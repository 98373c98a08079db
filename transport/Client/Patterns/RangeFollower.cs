using System.Runtime.CompilerServices;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;

namespace DEngine;

/// <summary>Follows a range for a caller that keeps a copy of it. <see cref="RestartingWorker"/> restarts it when it fails.</summary>
internal static class RangeFollower
{
    /// <summary>
    /// Returns all keys of the range as puts at one revision, and then each change and each progress notification. After each item without <c>More</c>, the
    /// copy matches a state of the store. It throws when the copy may have become stale.
    /// </summary>
    public static async IAsyncEnumerable<(IReadOnlyList<KeyEvent> Events, long Revision, bool More)> FollowAsync(
        IKeyValueClient client, KeyRange keys, WatchHandle? handle, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        // Open the watch first, because it ends at any restore after its start, but would not detect an earlier one.
        var options = new KeyWatchOptions { WithProgress = true, EndWhenStale = true, Handle = handle };
        KeyWatch watch = await client.OpenWatchAsync(keys, options, cancellationToken).ConfigureAwait(false);
        await using ConfiguredAsyncDisposable closing = ((IAsyncDisposable)watch).ConfigureAwait(false);
        var atStart = new RangeOptions { Revision = watch.StartRevision, Consistency = ReadConsistency.Eventual };
        await foreach (KeyValueEntry[] page in client.ScanAllAsync(keys, atStart, cancellationToken).Chunk(atStart.Limit).ConfigureAwait(false))
            yield return (Array.ConvertAll(page, static entry => new KeyEvent(KeyEventType.Put, entry)), watch.StartRevision, More: true);

        yield return ([], watch.StartRevision, More: false);
        await foreach (WatchBatch batch in watch.WithCancellation(cancellationToken).ConfigureAwait(false))
            yield return (batch.Events, batch.Revision, batch.More);
    }
}
