using System.Collections.Concurrent;
using DEngine.Server.Tests.Torture.Checking;

namespace DEngine.Server.Tests.Torture.Load;

/// <summary>
/// Watches all keys, and records every revision in the torture test's history. It watches at all nodes, so that it keeps up with whichever
/// is the leader.
/// </summary>
internal sealed class Observer(History history)
{
    private readonly ConcurrentDictionary<string, KeyValueEntry?> _recent = [];

    public long SeenThrough => history.SeenThrough;

    /// <summary>Returns a recent entry of the key, or null if the key did not exist.</summary>
    public KeyValueEntry? Recent(string key) => _recent.GetValueOrDefault(key);

    public async Task WatchAsync(Link link, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await FollowAsync(link.Store, stop);
            }
            catch (Exception error) when (Link.ResponseOf(error) is not null)
            {
                await Task.Delay(200, stop);
            }
        }
    }

    private async Task FollowAsync(IKeyValueClient store, CancellationToken stop)
    {
        try
        {
            await foreach (WatchBatch batch in store.WatchAsync(Requests.All, new KeyWatchOptions { FromRevision = SeenThrough + 1 }, stop))
            {
                if (batch.Revision <= SeenThrough) continue;
                history.RecordRevision(batch.Revision, batch.Events.Select(Change.Of));
                foreach (KeyEvent change in batch.Events) _recent[change.Entry.KeyText] = change.Type == KeyEventType.Put ? change.Entry : null;
            }
        }
        catch (RevisionCompactedException compacted)
        {
            if (compacted.CompactRevision <= SeenThrough + 1) throw;

            // A leader whose disk is full compacts immediately, so the model has to start again from the keys that the store returns.
            long revision = (await store.GetRangeAsync(Requests.All, new RangeOptions { CountOnly = true }, stop)).Revision;
            List<Row> rows = await store.ScanAllAsync(Requests.All, new RangeOptions { Revision = revision }, stop).Select(Row.Of).ToListAsync(stop);
            if (compacted.CompactRevision > SeenThrough + 1) history.RecordRevision(revision, rows.Select(row => new Change(row.Key, row)), followsGap: true);
        }
    }
}
