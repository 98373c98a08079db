using DEngine.Etcd.Rpc;
using Grpc.Core;
using static DEngine.Etcd.Rpc.RangeRequest.Types;
using static DEngine.Server.Tests.Etcd.Services.GrpcNode;

namespace DEngine.Server.Tests.Etcd.Services;

public sealed class KeyValueServiceTests(GrpcNode node) : IClassFixture<GrpcNode>
{
    [Fact]
    public async Task A_key_has_the_same_revision_through_every_API()
    {
        long revision = await node.PutAsync("same", "1");
        await node.GrantAsync();
        RangeResponse read = await node.Keys.RangeAsync(new RangeRequest { Key = Utf8("same") });
        Assert.Equal((revision, revision, 1L), (read.Header.Revision, Assert.Single(read.Kvs).ModRevision, read.Count));
        Assert.Equal(revision, (await node.Engine.Client.GetAsync("same"u8.ToArray()))?.Revision);
    }

    [Fact]
    public async Task A_revision_above_the_last_change_is_in_the_future()
    {
        const string Future = "etcdserver: mvcc: required revision is a future revision";
        long revision = await node.PutAsync("future", "1");
        await node.GrantAsync();
        RangeRequest range = new() { Key = Utf8("future"), Revision = revision + 1 };
        TxnRequest write = new() { Success = { new RequestOp { RequestPut = new() { Key = Utf8("never") } }, new RequestOp { RequestRange = range } } };
        await AssertRejectedAsync(StatusCode.OutOfRange, Future, () => node.Keys.RangeAsync(range).ResponseAsync);
        await AssertRejectedAsync(StatusCode.OutOfRange, Future, () => node.Keys.TxnAsync(write).ResponseAsync);
        await AssertRejectedAsync(StatusCode.OutOfRange, Future, () => node.Keys.CompactAsync(new CompactionRequest { Revision = revision + 1 }).ResponseAsync);
        Assert.Empty((await node.Keys.RangeAsync(Prefix("never"))).Kvs);
    }

    [Fact]
    public async Task A_response_contains_the_complete_range_however_many_pages_it_takes()
    {
        string[] keys = ["long/f", "long/b", "long/e", "long/a", "long/d", "long/c"];
        foreach (string key in keys) await node.PutAsync(key, new string('v', 1 << 20));
        RangeRequest newest = Prefix("long/");
        (newest.SortTarget, newest.SortOrder, newest.Limit) = (RangeRequest.Types.SortTarget.Mod, RangeRequest.Types.SortOrder.Descend, 5);

        RangeResponse all = await node.Keys.RangeAsync(Prefix("long/"));
        RangeResponse sorted = await node.Keys.RangeAsync(newest);
        DEngine.Etcd.Rpc.TxnResponse done = await node.Keys.TxnAsync(new TxnRequest
        {
            Success =
            {
                new RequestOp { RequestRange = Prefix("long/") },
                new RequestOp { RequestDeleteRange = new() { Key = newest.Key, RangeEnd = newest.RangeEnd, PrevKv = true } },
            },
        });

        Assert.Equal(keys.Order(StringComparer.Ordinal), all.Kvs.Select(entry => entry.Key.ToStringUtf8()));
        Assert.Equal(Enumerable.Reverse(keys).Take(5), sorted.Kvs.Select(entry => entry.Key.ToStringUtf8()));
        Assert.Equal((false, 6L, true, 6L), (all.More, all.Count, sorted.More, sorted.Count));
        Assert.Equal(all.Kvs, done.Responses[0].ResponseRange.Kvs);
        Assert.Equal(all.Kvs, done.Responses[1].ResponseDeleteRange.PrevKvs);
    }

    [Fact]
    public async Task A_range_beyond_one_page_is_filtered_then_sorted_then_limited()
    {
        foreach (int[] some in Enumerable.Range(0, 10_300).Chunk(100))
            await node.Engine.Client.CommitAsync(Txn.Do(some.Select(static number => Txn.Put($"sorted/{number * 7 % 10_300}", $"{number % 1000}"))));
        RangeResponse all = await node.Keys.RangeAsync(Prefix("sorted/"));
        long second = all.Kvs.Min(static entry => entry.ModRevision) + 1;
        KeyValue[] matching = [.. all.Kvs.Where(entry => entry.ModRevision >= second)];
        await node.Engine.Client.CommitAsync(Txn.Do(Txn.Delete(KeyRange.Prefix("sorted/1"))));

        await ExpectAsync(new() { SortOrder = SortOrder.Descend, Limit = 10_100 }, Enumerable.Reverse(matching));
        await ExpectAsync(new() { SortTarget = SortTarget.Mod, SortOrder = SortOrder.Descend, Limit = 10_001 },
            matching.OrderByDescending(static entry => entry.ModRevision));
        await ExpectAsync(new() { SortTarget = SortTarget.Create, Limit = 10_200 }, matching.OrderBy(static entry => entry.CreateRevision));
        await ExpectAsync(new() { SortTarget = SortTarget.Value, Limit = long.MaxValue },
            matching.OrderBy(static entry => entry.Value.ToStringUtf8(), StringComparer.Ordinal));
        await ExpectAsync(
            new() { SortTarget = SortTarget.Value, KeysOnly = true, Limit = 10_050 },
            matching.OrderBy(static entry => entry.Value.ToStringUtf8(), StringComparer.Ordinal)
                .Select(static entry => new KeyValue(entry) { Value = Utf8("") }));

        async Task ExpectAsync(RangeRequest range, IEnumerable<KeyValue> inOrder)
        {
            range.MergeFrom(Prefix("sorted/"));
            (range.Revision, range.MinModRevision) = (all.Header.Revision, second);
            RangeResponse response = await node.Keys.RangeAsync(range);
            Assert.Equal(inOrder.Take((int)Math.Min(range.Limit, matching.Length)), response.Kvs);
            Assert.Equal((range.Limit < 10_200, 10_300), (response.More, response.Count));
        }
    }

    [Fact]
    public async Task Renewals_on_one_stream_get_responses_in_order_and_the_stream_ends_after_the_last()
    {
        long lease = await node.GrantAsync();
        (long Id, long Seconds)[] expected = [.. Enumerable.Range(1, 1000).Select(i => i % 2 == 0 ? (lease, 600L) : (-i, 0L))];
        using AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> stream = node.Leases.LeaseKeepAlive(deadline: Deadline);
        foreach ((long id, _) in expected) await stream.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = id });
        await stream.RequestStream.CompleteAsync();
        Assert.Equal(expected, await stream.ResponseStream.ReadAllAsync().Select(response => (response.ID, response.TTL)).ToArrayAsync());
    }
}
