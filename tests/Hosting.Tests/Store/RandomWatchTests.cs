using DEngine.Configuration;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Store;

public sealed class RandomWatchTests
{
    /// <summary>The last write gives every key this value. A reader that is not cancelled reads until it sees this value.</summary>
    private const string LastValue = "last";

    private static readonly string[] Keys = [.. from first in "abcd" from second in (string[])["", "a", "b", "ba", "c"] select first + second];

    [Theory]
    [InlineData(StateMachineKind.Memory, 1)]
    [InlineData(StateMachineKind.Faster, 2)]
    public async Task Watches_that_begin_and_end_at_any_time_get_exactly_what_was_written_to_their_keys(StateMachineKind kind, int seed)
    {
        await using EngineCluster cluster =
            await EngineCluster.StartAsync(1, options => (options.Storage.StateMachine, options.Watch.HeartbeatIntervalMs) = (kind, 3_600_000));
        IKeyValueClient store = cluster.Any.Client;
        var random = new Random(seed);
        List<Written> written = [];
        List<Reader> readers = [];
        HashSet<string> existing = [];
        long first = await store.PutAsync("0", "outside every range");

        for (int step = 0; step < 200; step++)
        {
            long newest = written.Count > 0 ? written[^1].Revision : first;
            for (int i = 0; i < 3; i++) readers.Add(new Reader(store, random, random.Next(3) == 0 ? 0 : random.NextInt64(first, newest + 2), newest));
            readers[random.Next(readers.Count)].Cancel();
            await WriteAsync(
                random.GetItems(Keys, random.Next(1, 4)).Distinct().Select(key => (key, existing.Contains(key) && random.Next(3) == 0 ? null : $"{step}")));
        }

        await Task.WhenAll(readers.Select(reader => reader.Begun)).WaitAsync(EngineCluster.WaitLimit);
        await WriteAsync(Keys.Select(key => (key, (string?)LastValue)));

        foreach (Reader reader in readers) await reader.CheckAsync(written);

        async Task WriteAsync(IEnumerable<(string Key, string? Value)> generated)
        {
            (string Key, string? Value)[] changes = [.. generated];
            TxnResult result =
                await store.CommitAsync(Txn.Do(changes.Select(change => change.Value is null ? Txn.Delete(change.Key) : Txn.Put(change.Key, change.Value))));
            written.AddRange(changes.Select(change => new Written(result.Revision, change.Key, change.Value)));
            foreach ((string key, string? value) in changes) _ = value is null ? existing.Remove(key) : existing.Add(key);
        }
    }

    /// <summary>A null value is a delete.</summary>
    private sealed record Written(long Revision, string Key, string? Value);

    private sealed class Reader
    {
        private readonly TaskCompletionSource _begun = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly List<WatchBatch> _batches = [];
        private readonly Func<string, bool> _contains;
        private readonly KeyWatchOptions _options;
        private readonly long _acknowledged;
        private readonly Task _reading;
        private bool _isCancelled;

        public Reader(IKeyValueClient store, Random random, long fromRevision, long acknowledged)
        {
            int at = random.Next(Keys.Length - 1);
            (string start, string end) = (Keys[at], Keys[random.Next(at + 1, Keys.Length)]);
            (KeyRange Keys, Func<string, bool> Contains)[] ranges =
            [
                (start, key => key == start),
                (KeyRange.Prefix(start), key => key.StartsWith(start, StringComparison.Ordinal)),
                (KeyRange.From(start), key => string.CompareOrdinal(key, start) >= 0),
                (KeyRange.Between(start, end), key => string.CompareOrdinal(key, start) >= 0 && string.CompareOrdinal(key, end) < 0),
            ];
            (KeyRange keys, _contains) = ranges[random.Next(ranges.Length)];
            _options = new KeyWatchOptions { FromRevision = fromRevision, SkipDeletes = random.Next(4) == 0, WithProgress = true };
            _acknowledged = acknowledged;
            var cancellation = new CancellationTokenSource();
            Cancel = () =>
            {
                _isCancelled = true;
                cancellation.Cancel();
            };
            _reading = Task.Run(() => ReadAsync(store.WatchAsync(keys, _options, cancellation.Token)));
        }

        public Action Cancel { get; }

        public Task Begun => Task.WhenAny(_begun.Task, _reading);

        public async Task CheckAsync(List<Written> written)
        {
            Task ended = _reading.WaitAsync(EngineCluster.WaitLimit);
            await (_isCancelled ? Assert.ThrowsAnyAsync<OperationCanceledException>(() => ended) : ended);
            if (_batches.Count == 0) return;
            (long begunAt, long reached) = (_batches[0].Revision, _batches[^1].Revision);
            Assert.True(_options.FromRevision == 0 ? begunAt >= _acknowledged : begunAt == _options.FromRevision - 1);
            Assert.Equal(_batches.Select(batch => batch.Revision).Order(), _batches.Select(batch => batch.Revision));
            Assert.Equal(
                written.Where(change =>
                    change.Revision > begunAt && change.Revision <= reached && _contains(change.Key) && !(change.Value is null && _options.SkipDeletes)),
                from batch in _batches
                from change in batch.Events
                select new Written(batch.Revision, change.Entry.KeyText, change.Type == KeyEventType.Put ? change.Entry.ValueText : null));
        }

        private async Task ReadAsync(IAsyncEnumerable<WatchBatch> watch)
        {
            await foreach (WatchBatch batch in watch)
            {
                _batches.Add(batch);
                _begun.TrySetResult();
                if (batch.Events is [{ Entry.ValueText: LastValue }, ..]) return;
            }
        }
    }
}
