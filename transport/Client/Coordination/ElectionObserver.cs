using System.Diagnostics;
using System.Runtime.CompilerServices;
using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;
using DEngine.Store;
using DEngine.Threads;

namespace DEngine;

/// <summary>Reads and follows the leader of an election, which is the owner of the oldest key in a <see cref="LockQueue"/>.</summary>
internal sealed class ElectionObserver(IKeyValueClient client, LockQueue queue)
{
    private static readonly TimeSpan RejectedWatchPause = TimeSpan.FromSeconds(1);

    /// <summary>An observer whose reads have all failed for this long throws, because the leader may have changed.</summary>
    public TimeSpan OutageMax { get; init; } = TimeSpan.FromSeconds(30);

    public async Call<KeyValueEntry?> GetLeaderAsync(CancellationToken cancellationToken) => (await ReadAsync(0, cancellationToken)).Leader;

    public async IAsyncEnumerable<KeyValueEntry?> ObserveAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        Observation seen = await ReadAsync(0, cancellationToken).ConfigureAwait(false);
        yield return seen.Leader;
        while (true)
        {
            using var closing = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            IAsyncEnumerator<Observation> sightings = FollowAsync(seen, closing.Token).GetAsyncEnumerator(closing.Token);
            Task<bool> next = Task.FromResult(true);
            try
            {
                for (bool isFollowing = true; isFollowing;)
                {
                    KeyValueEntry? before = seen.Leader;
                    next = sightings.MoveNextAsync().AsTask();
                    Observation? polled = await PollUnlessWatchedAsync(next, seen, cancellationToken).ConfigureAwait(false);
                    (seen, isFollowing) = (polled ?? sightings.Current, polled is null);
                    if (seen.Leader?.Revision != before?.Revision) yield return seen.Leader;
                }
            }
            finally
            {
                await closing.CancelAsync().ConfigureAwait(false);
                await ((Task)next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                await sightings.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    /// <summary>Polls the leader while the watch is silent, because a watch that a node does not serve looks the same as a watch without changes.</summary>
    /// <returns>
    /// Null if the watch has delivered the next observation. Otherwise, the watch has failed or is late, and the result is the current leader.
    /// </returns>
    private async Task<Observation?> PollUnlessWatchedAsync(Task<bool> watched, Observation seen, CancellationToken cancellationToken)
    {
        // When a read finds a change, give the watch one more interval to deliver it, because the watch also reports the leaders in between.
        for (bool hasChanged = false; ;)
        {
            await ((Task)watched).WaitAsync(KeyPoller.IntervalMax, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellationToken.ThrowIfCancellationRequested();
            if (watched.IsCompleted) break;
            if (await StillLeadsAsync(seen, cancellationToken).ConfigureAwait(false)) continue;
            Observation present = await ReadAfterAsync(seen, cancellationToken).ConfigureAwait(false);
            if (hasChanged && !watched.IsCompleted) return present;
            hasChanged = present.Leader?.Revision != seen.Leader?.Revision;
        }

        try
        {
            if (await watched.ConfigureAwait(false)) return null;
        }
        catch (RevisionCompactedException)
        {
            // The next watch starts at the current revision.
        }
        catch (DEngineException error) when (TransientErrors.IsTransientForRead(error))
        {
            // If the problem is more than a lack of watch capacity, the read below throws.
            await Task.Delay(RejectedWatchPause, cancellationToken).ConfigureAwait(false);
        }

        return await ReadAfterAsync(seen, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Checks whether the leader is unchanged. It reads only the leader's key, because finding the leader scans the whole queue.</summary>
    /// <returns>False if the leader has changed, if the read fails, or if the read is older than the observation.</returns>
    private async Task<bool> StillLeadsAsync(Observation seen, CancellationToken cancellationToken)
    {
        if (seen.Leader is not { } leader) return false;
        try
        {
            var options = new RangeOptions { KeysOnly = true, Consistency = ReadConsistency.Linearizable };
            RangeResult page = await client.GetRangeAsync(KeyRange.Key(leader.Key), options, cancellationToken).ConfigureAwait(false);
            return page.Revision >= seen.Revision && page.Entries is [var present] && present.Revision == leader.Revision;
        }
        catch (DEngineException)
        {
            return false;
        }
    }

    /// <summary>
    /// Reads the current leader. A response that is older than the last observation comes from a restored cluster, or from one that is configured to ignore the
    /// requested consistency.
    /// </summary>
    private async Task<Observation> ReadAfterAsync(Observation seen, CancellationToken cancellationToken)
    {
        Observation present = await ReadWithRetriesAsync(0, cancellationToken).ConfigureAwait(false);
        if (present.Revision >= seen.Revision) return present;
        return await IsInCurrentLineageAsync(seen, cancellationToken).ConfigureAwait(false) ? seen : throw StoreErrors.HistoryChanged();
    }

    private async IAsyncEnumerable<Observation> FollowAsync(Observation seen, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        KeyWatch watch =
            await client.OpenWatchAsync(queue.Keys, new KeyWatchOptions { FromRevision = seen.Revision + 1 }, cancellationToken).ConfigureAwait(false);
        await using ConfiguredAsyncDisposable closing = ((IAsyncDisposable)watch).ConfigureAwait(false);
        if (!await IsInCurrentLineageAsync(seen, cancellationToken).ConfigureAwait(false)) throw StoreErrors.HistoryChanged();
        await foreach (WatchBatch batch in watch.WithCancellation(cancellationToken).ConfigureAwait(false))
        {
            // Candidates that join or leave the queue after the leader do not change who leads.
            if (seen.Leader is { } leader && !batch.Events.Any(change => change.Entry.Key.Span.SequenceEqual(leader.Key.Span))) continue;
            yield return seen = await ReadWithRetriesAsync(batch.Revision, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Returns whether the observation belongs to the cluster's current lineage. A watch ends at a restore that happens after it has started, but cannot detect
    /// an earlier one.
    /// </summary>
    private async Task<bool> IsInCurrentLineageAsync(Observation seen, CancellationToken cancellationToken)
    {
        try
        {
            KeyValueEntry? leader = (await ReadWithRetriesAsync(seen.Revision, cancellationToken).ConfigureAwait(false)).Leader;
            return (leader?.Revision, leader?.Lease) == (seen.Leader?.Revision, seen.Leader?.Lease);
        }
        catch (DEngineException error) when (error.Code == ErrorCodes.FutureRevision)
        {
            return false;
        }
    }

    /// <summary>
    /// Reads the leader, and retries through a failover, as the watch does. A node that is not ready may have stopped permanently, so that error is thrown
    /// immediately.
    /// </summary>
    private async Task<Observation> ReadWithRetriesAsync(long revision, CancellationToken cancellationToken)
    {
        for (long start = Stopwatch.GetTimestamp(); ;)
        {
            try
            {
                return await ReadAsync(revision, cancellationToken).ConfigureAwait(false);
            }
            catch (DEngineException error)
                when (TransientErrors.IsTransientForRead(error) && error is not NotReadyException && Stopwatch.GetElapsedTime(start) < OutageMax)
            {
                await Task.Delay(TransientErrors.RetryDelay, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Reads the leader at a revision, where 0 means the current one. Every node that has reached a revision returns the same result for it.</summary>
    private async Call<Observation> ReadAsync(long revision, CancellationToken cancellationToken)
    {
        RangeOptions options = LockQueue.Owner with
        {
            Revision = revision,
            Consistency = revision == 0 ? ReadConsistency.Linearizable : ReadConsistency.Eventual,
        };
        RangeResult page = await Call.Of(client.GetRangeAsync(queue.Keys, options, cancellationToken));
        if (page.Entries is [var owner]) queue.ThrowUnlessContender(owner);
        return new Observation(page.Entries is [var leader] ? leader : null, page.Revision);
    }

    private readonly record struct Observation(KeyValueEntry? Leader, long Revision);
}
