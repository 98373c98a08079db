using System.Runtime.CompilerServices;
using DEngine.Protocol.Messages;
using DEngine.Store;
using DEngine.Threads;

namespace DEngine;

/// <summary>Reads and follows the owner of a <see cref="LockQueue"/>.</summary>
internal sealed class ElectionObserver(IKeyValueClient client, LockQueue queue)
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(250);

    public async Call<KeyValueEntry?> GetLeaderAsync(CancellationToken cancellationToken) => (await ReadAsync(0, cancellationToken)).Leader;

    public async IAsyncEnumerable<KeyValueEntry?> ObserveAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        Sighting seen = await ReadAsync(0, cancellationToken).ConfigureAwait(false);
        yield return seen.Leader;
        while (true)
        {
            IAsyncEnumerator<Sighting> sightings = FollowAsync(seen, cancellationToken).GetAsyncEnumerator(cancellationToken);
            await using (sightings.ConfigureAwait(false))
            {
                for (bool isFollowing = true; isFollowing;)
                {
                    KeyValueEntry? before = seen.Leader;
                    try
                    {
                        isFollowing = await sightings.MoveNextAsync().ConfigureAwait(false);
                        if (isFollowing) seen = sightings.Current;
                    }
                    catch (RevisionCompactedException)
                    {
                        isFollowing = false;
                        seen = await ReadPatientlyAsync(0, cancellationToken).ConfigureAwait(false);
                    }

                    if (seen.Leader?.Revision != before?.Revision) yield return seen.Leader;
                }
            }
        }
    }

    private async IAsyncEnumerable<Sighting> FollowAsync(Sighting seen, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        KeyWatch watch = await client.OpenWatchAsync(queue.Keys, new KeyWatchOptions { FromRevision = seen.Revision + 1 }, cancellationToken).ConfigureAwait(false);
        await using ConfiguredAsyncDisposable closing = ((IAsyncDisposable)watch).ConfigureAwait(false);
        if (!await IsOfThisHistoryAsync(seen, cancellationToken).ConfigureAwait(false)) throw StoreErrors.HistoryChanged();
        await foreach (WatchBatch batch in watch.WithCancellation(cancellationToken).ConfigureAwait(false))
        {
            // Candidates that come and go behind the leader change nothing.
            if (seen.Leader is { } leader && !batch.Events.Any(change => change.Entry.Key.Span.SequenceEqual(leader.Key.Span))) continue;
            yield return seen = await ReadPatientlyAsync(batch.Revision, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>A watch ends at a restore that follows its beginning, and knows nothing of one before it.</summary>
    private async Task<bool> IsOfThisHistoryAsync(Sighting seen, CancellationToken cancellationToken)
    {
        try
        {
            KeyValueEntry? leader = (await ReadPatientlyAsync(seen.Revision, cancellationToken).ConfigureAwait(false)).Leader;
            return (leader?.Revision, leader?.Lease) == (seen.Leader?.Revision, seen.Leader?.Lease);
        }
        catch (DEngineException error) when (error.Code == ErrorCodes.FutureRevision)
        {
            return false;
        }
    }

    /// <summary>Outlasts a failover, as the watch does.</summary>
    private async Task<Sighting> ReadPatientlyAsync(long revision, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                return await ReadAsync(revision, cancellationToken).ConfigureAwait(false);
            }
            catch (DEngineException error) when (error is NoLeaderException or OverloadedException)
            {
                await Task.Delay(RetryPause, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Every node that has reached a revision gives the same answer for it. Revision 0 is the present.</summary>
    private async Call<Sighting> ReadAsync(long revision, CancellationToken cancellationToken)
    {
        RangeOptions options = LockQueue.Owner with { Revision = revision, Consistency = revision == 0 ? ReadConsistency.Linearizable : ReadConsistency.Eventual };
        RangeResult page = await Call.Of(client.GetRangeAsync(queue.Keys, options, cancellationToken));
        if (page.Entries is [var owner]) queue.ThrowUnlessContender(owner);
        return new Sighting(page.Entries is [var leader] ? leader : null, page.Revision);
    }

    private readonly record struct Sighting(KeyValueEntry? Leader, long Revision);
}
