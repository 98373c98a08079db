using DEngine.Configuration;
using DEngine.Etcd.Rpc;
using DEngine.Server.Tests.Etcd.Services;
using Grpc.Core;
using static DEngine.Server.Tests.Etcd.Services.GrpcNode;
using SortOrder = DEngine.Etcd.Rpc.RangeRequest.Types.SortOrder;
using SortTarget = DEngine.Etcd.Rpc.RangeRequest.Types.SortTarget;

namespace DEngine.Server.Tests.Etcd.Limits;

/// <summary>Keys change and history is compacted while a response is being sent that has more entries than the node can keep in memory.</summary>
public sealed class OvertakenResponseTests : IAsyncLifetime
{
    private const int Keys = 40_000;

    private readonly Random _random = new(52);
    private GrpcNode? _node;

    private IKeyValueClient Client => _node!.Engine.Client;

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _node?.DisposeAsync() ?? Task.CompletedTask;

    [Theory]
    [InlineData(StateMachineKind.Paged, SortOrder.None, SortTarget.Key)]
    [InlineData(StateMachineKind.Paged, SortOrder.Descend, SortTarget.Key)]
    [InlineData(StateMachineKind.Paged, SortOrder.Descend, SortTarget.Mod)]
    [InlineData(StateMachineKind.Memory, SortOrder.None, SortTarget.Key)]
    [InlineData(StateMachineKind.Faster, SortOrder.None, SortTarget.Key)]
    internal async Task A_range_shows_the_revision_that_it_began_with(StateMachineKind store, SortOrder order, SortTarget target)
    {
        GrpcNode node = await StartAsync(store);
        RangeRequest range = Prefix("many/");
        (range.SortOrder, range.SortTarget, range.Limit) = (order, target, Keys - 10);
        RangeResponse before = await node.Keys.RangeAsync(range, deadline: Deadline);
        using AsyncServerStreamingCall<RangeResponse> reader = BeginRange(node.Channel, range);
        await reader.ResponseHeadersAsync;

        for (int round = 0; round < 5; round++) await ChangeAndCompactAsync();

        Assert.Equal(before, await NextAsync(reader.ResponseStream));
    }

    [Theory]
    [InlineData(StateMachineKind.Paged)]
    [InlineData(StateMachineKind.Faster)]
    public async Task A_range_stream_that_is_read_during_writes_shows_the_revision_that_it_began_with(StateMachineKind store)
    {
        GrpcNode node = await StartAsync(store);
        RangeResponse before = await node.Keys.RangeAsync(Prefix("many/"), deadline: Deadline);
        using AsyncServerStreamingCall<RangeStreamResponse> call = node.Keys.RangeStream(Prefix("many/"), deadline: Deadline);

        (RangeResponse merged, Task changes) = (new(), Task.CompletedTask);
        await foreach (RangeStreamResponse chunk in call.ResponseStream.ReadAllAsync())
        {
            merged.MergeFrom(chunk.RangeResponse);
            await changes;
            changes = ChangeAndCompactAsync();
        }

        await changes;
        Assert.Equal(before, merged);
    }

    [Fact]
    public async Task A_range_with_a_limit_is_complete_although_the_keys_beyond_the_limit_are_deleted_meanwhile()
    {
        GrpcNode node = await StartAsync(StateMachineKind.Memory);
        RangeRequest range = Prefix("many/");
        range.Limit = Keys / 2;
        RangeResponse before = await node.Keys.RangeAsync(range, deadline: Deadline);
        using AsyncServerStreamingCall<RangeResponse> reader = BeginRange(node.Channel, range);
        await reader.ResponseHeadersAsync;

        await Client.DeleteRangeAsync(KeyRange.From(KeyOf((Keys / 2) - 5)));
        await ChangeAndCompactAsync();

        Assert.Equal(before, await NextAsync(reader.ResponseStream));
    }

    [Fact]
    public async Task A_response_fails_instead_of_being_truncated_when_more_of_its_entries_are_compacted_than_a_view_may_retain()
    {
        GrpcNode node = await StartAsync(StateMachineKind.Memory);
        using AsyncServerStreamingCall<RangeResponse> reader = BeginRange(node.Channel, Prefix("many/"));
        await reader.ResponseHeadersAsync;

        await Client.DeleteRangeAsync(KeyRange.Prefix("many/"));
        await Client.CompactAsync(await node.PutAsync("last", "1"));
        await node.PutAsync("last", "2");

        await Assert.ThrowsAsync<RpcException>(() => reader.ResponseStream.MoveNext(CancellationToken.None));
    }

    private static string KeyOf(int number) => $"many/{number:D5}";

    private async Task<GrpcNode> StartAsync(StateMachineKind store)
    {
        // Views may retain an eighth of this memory: half of the keys, and not all of them.
        _node = new()
        {
            Configure = options =>
            (options.Backpressure.MaxPendingWriteBytes, options.Memory.MaxBytes, options.Storage.StateMachine) = (1 << 20, 96 << 20, store)
        };
        await _node.InitializeAsync();
        foreach (int[] numbers in Enumerable.Range(0, Keys).Chunk(100))
            await Client.CommitAsync(Txn.Do([.. numbers.Select(static number => Txn.Put(KeyOf(number), $"{number}".PadRight(400, 'v')))]));
        return _node;
    }

    /// <summary>Changes the same few keys repeatedly, so that a key is replaced, deleted and recreated in every order.</summary>
    private async Task ChangeAndCompactAsync()
    {
        for (int step = 0; step < 4; step++)
        {
            IEnumerable<string> keys = Enumerable.Range(0, 100)
                .Select(_ => KeyOf(_random.Next(200) * (Keys / 200)) + (_random.Next(5) == 0 ? "new" : "")).Distinct();
            await Client.CommitAsync(Txn.Do([.. keys.Select(key => _random.Next(2) == 0 ? Txn.Delete(key) : Txn.Put(key, "changed"))]));
        }

        await Client.CompactAsync(await Client.PutAsync("last", "1"));
    }
}
