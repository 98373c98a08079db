using DEngine.Server.Tests.Etcd.Support;
using static DEngine.Server.Tests.Etcd.Differential.GroupingScenario;
using static Etcdserverpb.WatchCreateRequest.Types;

namespace DEngine.Server.Tests.Etcd.Differential;

/// <summary>
/// Applications rely on how etcd groups events into responses. Some read only the first event of a live response, and some treat the first
/// response of a watch from the past as the entire history. Each scenario runs on a real etcd and on DEngine, which must send the same responses.
/// </summary>
public sealed class WatchGroupingTests
{
    [TheoryWith("etcd")]
    [InlineData("gRPC")]
    [InlineData("JSON")]
    public Task A_live_watch_gets_one_response_for_each_revision(string protocol) => CompareAsync(protocol, [.. Ones(40), 2, 3], async store =>
    {
        long before = await store.WriteAsync(Put("w/a"));
        await store.WatchAsync(new() { PrevKv = true });
        Assert.Equal(before, store.HeaderRevision);

        await store.PutRepeatedlyAsync("w/a", 40);
        await store.WriteAsync(Put("w/b"), Put("other"), Put("w/c"));
        long last = await store.WriteAsync(DeleteAll());

        await store.ReadAsync(45);
        Assert.Equal(last, store.HeaderRevision);
    });

    [FactWith("etcd")]
    public Task A_watch_from_the_next_revision_is_live() => CompareAsync("gRPC", Ones(20), async store =>
    {
        await store.WatchAsync(new() { StartRevision = await store.WriteAsync(Put("w/a")) + 1 });
        await store.PutRepeatedlyAsync("w/a", 20);
        await store.ReadAsync(20);
    });

    [TheoryWith("etcd")]
    [InlineData("gRPC")]
    [InlineData("JSON")]
    public Task A_watch_from_the_past_gets_one_response_and_is_then_live(string protocol) => CompareAsync(protocol, [10, .. Ones(20)], async store =>
    {
        long first = await store.WriteAsync(Put("w/a"));
        await store.PutRepeatedlyAsync("w/a", 4, valueBytes: 50_000);
        await store.WriteAsync(Put("w/b"), Put("other"), Put("w/a"));
        await store.WriteAsync(DeleteAll());
        await store.WriteAsync(Put("w/c"));
        long last = await store.WriteAsync(Put("other"));

        await store.WatchAsync(new() { StartRevision = first, PrevKv = true });
        Assert.Equal(last, store.HeaderRevision);
        await store.ReadAsync(10);
        Assert.Equal(last, store.HeaderRevision);

        await store.PutRepeatedlyAsync("w/a", 20);
        await store.ReadAsync(20);
    });

    [FactWith("etcd")]
    public Task A_long_history_arrives_in_responses_of_a_thousand_complete_revisions() => CompareAsync("gRPC", [1002, 1000, 100], async store =>
    {
        long first = await store.WriteAsync(Put("w/a"));
        await store.PutRepeatedlyAsync("w/a", 998);

        // Thousands of other changes lie between two events of the first response, whose last revision has three events.
        for (int i = 0; i < 30; i++) await store.WriteAsync(Enumerable.Range(0, 100).Select(number => Put($"other/{number}")));
        await store.WriteAsync(Put("w/a"), Put("w/b"), Put("w/c"));
        await store.PutRepeatedlyAsync("w/a", 1100);
        long last = await store.WriteAsync(Put("other"));

        await store.WatchAsync(new() { StartRevision = first });
        await store.ReadAsync(2102);
        Assert.Equal(last, store.HeaderRevision);
    });

    [FactWith("etcd")]
    public Task A_filter_removes_events_and_leaves_no_empty_response() => CompareAsync("gRPC", [3, 1, 1, 5, 1], async store =>
    {
        long first = await store.WriteAsync(Put("w/a"), Put("w/b"));
        await store.WriteAsync(DeleteAll());
        await store.WriteAsync(Put("w/a"));
        await store.WriteAsync(DeleteAll());

        await store.WatchAsync(new() { StartRevision = first, Filters = { FilterType.Noput } });
        await store.ReadAsync(3);
        for (int i = 0; i < 2; i++)
        {
            await store.WriteAsync(Put("w/a"));
            await store.WriteAsync(DeleteAll());
        }

        await store.ReadAsync(2);

        await store.WatchAsync(new() { StartRevision = first, Filters = { FilterType.Nodelete } });
        await store.ReadAsync(5);
        await store.WriteAsync(Put("w/a"));
        await store.ReadAsync(1);
    });

    [TheoryWith("etcd")]
    [InlineData(false, 3, 1_100_000, new[] { 3, 3 })]
    [InlineData(true, 3, 1_100_000, new[] { 1, 1, 1, 1, 1, 1 })]
    [InlineData(true, 4000, 1, new[] { 4000, 4000 })]
    public Task Only_a_large_revision_is_split_into_fragments_and_only_on_request(bool fragment, int keys, int valueBytes, int[] counts) =>
        CompareAsync("gRPC", counts, async store =>
        {
            foreach (int[] some in Enumerable.Range(0, keys).Chunk(valueBytes == 1 ? 100 : 1))
                await store.WriteAsync(some.Select(number => Put($"w/{number}", valueBytes)));

            await store.WatchAsync(new() { PrevKv = true, Fragment = fragment });
            long deleted = await store.WriteAsync(DeleteAll());
            await store.ReadAsync(keys);

            await store.WatchAsync(new() { StartRevision = deleted, PrevKv = true, Fragment = fragment });
            await store.ReadAsync(keys);
        });

    private static int[] Ones(int count) => [.. Enumerable.Repeat(1, count)];

    /// <param name="protocol">gRPC or JSON.</param>
    /// <param name="counts">The number of events in each of etcd's responses, which shows that the scenario covers the intended case.</param>
    /// <param name="run">The scenario.</param>
    private static async Task CompareAsync(string protocol, int[] counts, Func<GroupingScenario, Task> run)
    {
        List<EventGroup> expected = await RecordAsync(TestedCluster.StartEtcdAsync);
        Assert.Equal(counts, expected.Select(group => group.Count));

        List<EventGroup> actual = await RecordAsync(TestedCluster.StartAsync);
        Assert.Equal(counts, actual.Select(group => group.Count));
        Assert.Equal(expected, actual);

        async Task<List<EventGroup>> RecordAsync(Func<int, Task<TestedCluster>> start)
        {
            using TestedCluster cluster = await start(1);
            using Connection connection = protocol == "gRPC" ? new GrpcConnection(cluster.Addresses[0]) : new JsonConnection(cluster.Addresses[0]);
            using GroupingScenario scenario = new(connection);
            await run(scenario);
            return scenario.Groups;
        }
    }
}
