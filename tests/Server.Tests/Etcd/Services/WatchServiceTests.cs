using DEngine.Etcd.Rpc;
using Grpc.Core;
using static DEngine.Server.Tests.Etcd.Services.GrpcNode;
using WatchCall = Grpc.Core.AsyncDuplexStreamingCall<DEngine.Etcd.Rpc.WatchRequest, DEngine.Etcd.Rpc.WatchResponse>;

namespace DEngine.Server.Tests.Etcd.Services;

public sealed class WatchServiceTests(GrpcNode node) : IClassFixture<GrpcNode>
{
    [Fact]
    public async Task A_progress_response_follows_every_event_up_to_its_revision_and_precedes_every_later_one()
    {
        const int Puts = 150;
        using WatchCall stream = node.OpenStream();
        foreach (string key in new[] { "busy", "busy", "busy", "idle" }) await CreateAsync(stream, new() { Key = Utf8(key) });
        Task<long[]> writing = Task.WhenAll(Enumerable.Range(0, Puts).Select(_ => node.PutAsync("busy", "1")));
        List<WatchResponse> seen = [];
        while (seen.Sum(response => response.Events.Count) < 3 * Puts)
        {
            await stream.RequestStream.WriteAsync(new WatchRequest { ProgressRequest = new() });
            do seen.Add(await NextAsync(stream.ResponseStream));
            while (seen[^1].WatchId != -1);
        }

        long[] revisions = await writing;
        foreach ((int at, WatchResponse progress) in seen.Index().Where(response => response.Item.WatchId == -1))
        {
            long[] before = [.. seen.Take(at).SelectMany(response => response.Events).Select(change => change.Kv.ModRevision).Order()];
            Assert.Equal(
                revisions.Where(revision => revision <= progress.Header.Revision).Order().SelectMany(revision => Enumerable.Repeat(revision, 3)), before);
        }
    }

    [Theory]
    [InlineData(8, 10)]
    [InlineData(128, 10)]
    [InlineData(20, 5000)]
    public async Task A_watch_that_keeps_up_gets_one_revision_in_each_response(int burst, int valueBytes)
    {
        string key = $"live/{burst}", value = new('v', valueBytes);
        using WatchCall stream = node.OpenStream();
        await CreateAsync(stream, new() { Key = Utf8(key) });
        for (int written = 0; written < 300; written += burst)
        {
            long[] revisions = await Task.WhenAll(Enumerable.Range(0, burst).Select(_ => node.Engine.Client.PutAsync(key, value).AsTask()));
            foreach (long revision in revisions.Order())
            {
                WatchResponse response = await NextAsync(stream.ResponseStream);
                Assert.Equal((revision, revision), (response.Header.Revision, Assert.Single(response.Events).Kv.ModRevision));
            }
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(200)]
    [InlineData(2000)]
    public async Task An_event_contains_the_same_entry_as_a_range_and_the_previous_entry(int valueBytes)
    {
        RangeRequest keys = Prefix($"whole{valueBytes}/");
        string key = $"whole{valueBytes}/key";
        await node.Leases.LeaseGrantAsync(new LeaseGrantRequest { ID = long.MaxValue - valueBytes, TTL = 600 });
        await node.PutAsync(key, "old");
        KeyValue old = (await node.Keys.RangeAsync(keys)).Kvs[0];
        using WatchCall stream = node.OpenStream();
        await CreateAsync(stream, new() { Key = keys.Key, RangeEnd = keys.RangeEnd, PrevKv = true, WatchId = -300 });

        await node.PutAsync(key, new string('v', valueBytes), lease: long.MaxValue - valueBytes);
        RangeResponse put = await node.Keys.RangeAsync(keys);
        ResponseHeader deleted = (await node.Keys.DeleteRangeAsync(new DeleteRangeRequest { Key = Utf8(key) })).Header;

        Event change = new() { Kv = put.Kvs[0], PrevKv = old };
        Assert.Equal(new WatchResponse { Header = put.Header, WatchId = -300, Events = { change } }, await NextAsync(stream.ResponseStream));
        change = new() { Type = Event.Types.EventType.Delete, Kv = new() { Key = Utf8(key), ModRevision = deleted.Revision }, PrevKv = put.Kvs[0] };
        Assert.Equal(new WatchResponse { Header = deleted, WatchId = -300, Events = { change } }, await NextAsync(stream.ResponseStream));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_lagging_watch_gets_batches_of_complete_revisions_and_each_header_has_the_last_revision_of_its_batch(bool isFromPast)
    {
        const int Revisions = 300;
        RangeRequest keys = Prefix("joined/");
        RequestOp[] puts =
            [.. "abc".Select(name => new RequestOp { RequestPut = new() { Key = Utf8($"joined/{name}"), Value = Utf8(new string('v', 2500)) } })];
        List<long> revisions = [];
        using WatchCall stream = node.OpenStream();

        // A live watch falls behind because its client reads nothing during the writes.
        if (!isFromPast) await CreateAsync(stream, new() { Key = keys.Key, RangeEnd = keys.RangeEnd });
        while (revisions.Count < Revisions) revisions.Add((await node.Keys.TxnAsync(new TxnRequest { Success = { puts } })).Header.Revision);
        if (isFromPast) await CreateAsync(stream, new() { Key = keys.Key, RangeEnd = keys.RangeEnd, StartRevision = revisions[0] });

        List<WatchResponse> seen = [];
        while (seen.Sum(response => response.Events.Count) < Revisions * puts.Length) seen.Add(await NextAsync(stream.ResponseStream));

        Assert.Equal(revisions.SelectMany(revision => puts.Select(_ => revision)),
            seen.SelectMany(response => response.Events).Select(change => change.Kv.ModRevision));
        Assert.Contains(seen, response => response.Events.Count > puts.Length);
        Assert.All(seen, response =>
            Assert.Equal((0, response.Events[^1].Kv.ModRevision, true),
                (response.Events.Count % puts.Length, response.Header.Revision, response.CalculateSize() <= 1 << 20)));

        // The first write may still belong to the backlog.
        await node.PutAsync("joined/a", "caught up");
        await NextAsync(stream.ResponseStream);
        await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => node.Engine.Client.PutAsync("joined/a", "live").AsTask()));
        for (int i = 0; i < 20; i++) Assert.Single((await NextAsync(stream.ResponseStream)).Events);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(100_000)]
    public async Task A_watch_from_the_past_gets_its_history_in_one_response_under_the_revision_of_the_last_write(int valueBytes)
    {
        string key = $"past/{valueBytes}";
        List<long> revisions = [];
        while (revisions.Count < 5) revisions.Add(await node.PutAsync(key, new string('v', valueBytes)));
        long last = await node.PutAsync("past/other", "1");
        using WatchCall stream = node.OpenStream();

        WatchResponse created = await CreateAsync(stream, new() { Key = Utf8(key), StartRevision = revisions[0], ProgressNotify = true });
        await stream.RequestStream.WriteAsync(new WatchRequest { ProgressRequest = new() });

        WatchResponse history = await NextAsync(stream.ResponseStream), progress = await NextAsync(stream.ResponseStream);
        Assert.Equal(revisions, history.Events.Select(change => change.Kv.ModRevision));
        Assert.Equal((last, last, last, -1), (created.Header.Revision, history.Header.Revision, progress.Header.Revision, progress.WatchId));
    }

    [Fact]
    public async Task A_watch_from_the_past_misses_nothing_and_repeats_nothing_while_writes_continue()
    {
        long first = await node.PutAsync("moving", "v");
        using WatchCall stream = node.OpenStream();
        Task writing = Task.Run(async () =>
        {
            for (int i = 0; i < 30; i++) await Task.WhenAll(Enumerable.Range(0, 10).Select(_ => node.PutAsync("moving", new string('v', 500))));
        });
        for (int id = 1; id <= 20; id++)
            await stream.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new() { Key = Utf8("moving"), StartRevision = first, WatchId = id } });

        long[] versions = new long[21], delivered = new long[21];
        while (versions.Skip(1).Any(version => version <= 300))
        {
            WatchResponse response = await NextAsync(stream.ResponseStream);
            foreach (Event change in response.Events)
            {
                Assert.Equal(++versions[response.WatchId], change.Kv.Version);
                Assert.InRange(change.Kv.ModRevision, delivered[response.WatchId] + 1, response.Header.Revision);
            }

            if (!response.Created) delivered[response.WatchId] = response.Header.Revision;
        }

        await writing;
    }

    [Fact]
    public async Task A_rejected_cancelled_or_compacted_watch_leaves_its_stream_open()
    {
        long old = await node.PutAsync("ends", "1");
        long kept = await node.PutAsync("ends", "2");
        await node.Keys.CompactAsync(new CompactionRequest { Revision = kept });
        using WatchCall stream = node.OpenStream();

        Assert.Equal("mvcc: watcher range is empty", (await CreateAsync(stream, new() { Key = Utf8("b"), RangeEnd = Utf8("a") })).CancelReason);
        Assert.False((await CreateAsync(stream, new() { Key = Utf8("ends"), StartRevision = old })).Canceled);
        Assert.Equal(kept, (await NextAsync(stream.ResponseStream)).CompactRevision);
        await CreateAsync(stream, new() { Key = Utf8("ends"), WatchId = 7 });
        Assert.Contains("duplicate watch ID", (await CreateAsync(stream, new() { Key = Utf8("ends"), WatchId = 7 })).CancelReason, StringComparison.Ordinal);
        await stream.RequestStream.WriteAsync(new WatchRequest { CancelRequest = new() { WatchId = 7 } });
        Assert.True(await NextAsync(stream.ResponseStream) is { WatchId: 7, Canceled: true });

        await CreateAsync(stream, new() { Key = Utf8("ends") });
        await stream.RequestStream.CompleteAsync();
        long last = await node.PutAsync("ends", "3");
        Assert.Equal(last, Assert.Single((await NextAsync(stream.ResponseStream)).Events).Kv.ModRevision);
    }

    [Fact]
    public async Task A_watch_that_is_cancelled_within_a_large_revision_sends_all_of_it_or_nothing()
    {
        RangeRequest keys = Prefix("cut/");
        for (int i = 0; i < 12; i++) await node.PutAsync($"cut/{i}", new string('v', 1 << 20));
        using WatchCall stream = node.OpenStream();
        foreach (long id in (long[])[1, 2]) await CreateAsync(stream, new() { Key = keys.Key, RangeEnd = keys.RangeEnd, PrevKv = true, WatchId = id });
        await node.Keys.DeleteRangeAsync(new DeleteRangeRequest { Key = keys.Key, RangeEnd = keys.RangeEnd });

        // The client is not reading yet, so one watch stalls while sending, and the other waits its turn with the first part of the revision.
        foreach (long id in (long[])[2, 1]) await stream.RequestStream.WriteAsync(new WatchRequest { CancelRequest = new() { WatchId = id } });

        for (int ended = 0; ended < 2;)
        {
            WatchResponse response = await NextAsync(stream.ResponseStream);
            if (response.Canceled) ended++;
            else Assert.Equal(12, response.Events.Count);
        }
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 5)]
    public async Task A_large_revision_is_one_response_unless_the_client_asks_for_fragments(bool fragment, int responses)
    {
        RangeRequest keys = Prefix($"large{responses}/");
        for (int i = 0; i < 5; i++) await node.PutAsync($"large{responses}/{i}", new string('v', 1 << 20));
        using WatchCall stream = node.OpenStream();
        await CreateAsync(stream, new() { Key = keys.Key, RangeEnd = keys.RangeEnd, PrevKv = true, Fragment = fragment });
        await node.Keys.DeleteRangeAsync(new DeleteRangeRequest { Key = keys.Key, RangeEnd = keys.RangeEnd });

        List<WatchResponse> seen = [];
        do seen.Add(await NextAsync(stream.ResponseStream));
        while (seen[^1].Fragment);
        Assert.Equal((responses, 5), (seen.Count, seen.Sum(response => response.Events.Count)));
    }

    [Fact]
    public async Task Calls_continue_with_a_thousand_open_streams_of_which_one_is_stalled()
    {
        WatchCall[] streams = [.. Enumerable.Range(0, 1000).Select(_ => node.OpenStream())];
        try
        {
            await Task.WhenAll(streams.Select((stream, i) => CreateAsync(stream, new() { Key = Utf8(i < 2 ? "flood" : "quiet") })));
            for (int i = 0; i < 20; i++)
            {
                long revision = await node.PutAsync("flood", new string('v', 1 << 19));
                Assert.Equal(revision, (await NextAsync(streams[1].ResponseStream)).Events[0].Kv.ModRevision);
            }

            long quiet = await node.PutAsync("quiet", "1");
            foreach (WatchCall stream in streams[2..]) Assert.Equal(quiet, (await NextAsync(stream.ResponseStream)).Events[0].Kv.ModRevision);
            for (long version = 1; version <= 20; version++) Assert.Equal(version, (await NextAsync(streams[0].ResponseStream)).Events[0].Kv.Version);
        }
        finally
        {
            Array.ForEach(streams, stream => stream.Dispose());
        }
    }

    [Fact]
    public async Task A_node_rejects_watches_and_calls_beyond_its_limits_and_ends_its_streams_when_it_stops()
    {
        GrpcNode small = new() { Configure = options => (options.Limits.MaxConnections, options.Watch.MaxWatcherCount) = (20, 1) };
        await small.InitializeAsync();
        WatchCall[] streams = [.. Enumerable.Range(0, 21).Select(_ => small.OpenStream())];
        try
        {
            Assert.False((await CreateAsync(streams[0], new() { Key = Utf8("key") })).Canceled);
            foreach (WatchCall stream in streams[1..])
                Assert.Contains("max_watcher_count", (await CreateAsync(stream, new() { Key = Utf8("key") })).CancelReason, StringComparison.Ordinal);
            await AssertRejectedAsync(StatusCode.ResourceExhausted, "etcdserver: too many requests", () => small.PutAsync("key", "1"));

            // .NET's client discards even a complete response if the connection closes while its request is open.
            foreach (WatchCall stream in streams) await stream.RequestStream.CompleteAsync();
            await small.Engine.StopAsync();
            foreach (WatchCall stream in streams)
            {
                RpcException end = await Assert.ThrowsAsync<RpcException>(() => NextAsync(stream.ResponseStream));
                Assert.True(end.StatusCode == StatusCode.Unavailable, end.Message);
            }
        }
        finally
        {
            Array.ForEach(streams, stream => stream.Dispose());
            await small.DisposeAsync();
        }
    }

    private static async Task<WatchResponse> CreateAsync(WatchCall stream, WatchCreateRequest request)
    {
        await stream.RequestStream.WriteAsync(new WatchRequest { CreateRequest = request });
        WatchResponse created = await NextAsync(stream.ResponseStream);
        Assert.True(created.Created);
        return created;
    }
}
