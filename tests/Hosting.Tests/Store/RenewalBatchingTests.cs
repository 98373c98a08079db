using System.Threading.Channels;
using DEngine.Hosting.Tests.Engine;
using DEngine.Store;
using DEngine.Threads;

namespace DEngine.Hosting.Tests.Store;

public sealed class RenewalBatchingTests
{
    private readonly Channel<Command> _sent = Channel.CreateUnbounded<Command>();
    private readonly SteppedTime _time = new();
    private readonly RenewalBatcher _batcher;

    public RenewalBatchingTests() => _batcher = new RenewalBatcher(
        (ids, token) =>
        {
            var command = new Command(ids, token);
            _sent.Writer.TryWrite(command);
            return command.Reply.Call;
        },
        _time);

    [Fact]
    public async Task Renewals_that_are_due_together_share_entries_and_each_gets_its_own_result()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        IKeyValueClient store = cluster.Any.Client;
        LeaseInfo[] leases = [await store.GrantLeaseAsync(TimeSpan.FromHours(1)), await store.GrantLeaseAsync(TimeSpan.FromHours(2))];
        long[] ids = [leases[0].Id, leases[1].Id, 404];
        long before = await store.PutAsync("mark", "1");

        LeaseInfo?[] renewed = await Task.WhenAll(Enumerable.Range(0, 3000).Select(i => store.RenewLeaseAsync(ids[i % 3]).AsTask()));

        Assert.Equal(Enumerable.Range(0, 3000).Select(i => leases.ElementAtOrDefault(i % 3)?.TimeToLive), renewed.Select(lease => lease?.TimeToLive));
        Assert.InRange(await store.PutAsync("mark", "2") - before, 3000 / 512, 1500);
    }

    [Fact]
    public async Task A_caller_does_not_get_the_result_of_a_command_that_was_sent_before_its_call()
    {
        Task<long> early = _batcher.RenewAsync(7, CancellationToken.None).AsTask();
        Command first = await NextAsync();
        Task<long> late = _batcher.RenewAsync(7, CancellationToken.None).AsTask();

        first.Reply.Complete([1000]);
        (await NextAsync()).Reply.Complete([0]);

        Assert.Equal((1000, 0), (await early, await late));
    }

    [Fact]
    public async Task A_command_that_hangs_and_a_caller_that_cancels_block_no_other_caller()
    {
        using CancellationTokenSource stuck = new(), leaving = new();
        Task<long> hanging = _batcher.RenewAsync(1, stuck.Token).AsTask();
        Command first = await NextAsync();
        Task<long> left = _batcher.RenewAsync(2, leaving.Token).AsTask(), stayed = _batcher.RenewAsync(3, CancellationToken.None).AsTask();

        _time.MoveTo(RenewalBatcher.GatheringTimeMax);
        Command second = await NextAsync();
        await leaving.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => left);
        Assert.False(second.Token.IsCancellationRequested);
        second.Reply.Complete([.. second.Ids.Select(id => id * 100)]);

        Assert.Equal((2, 300), (second.Ids.Length, await stayed));
        await stuck.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => hanging);
        Assert.True(first.Token.IsCancellationRequested);
    }

    [Fact]
    public async Task A_command_that_fails_fails_only_its_own_callers()
    {
        Task<long> failed = _batcher.RenewAsync(1, CancellationToken.None).AsTask();
        Command first = await NextAsync();
        Task<long> next = _batcher.RenewAsync(2, CancellationToken.None).AsTask();

        first.Reply.Fail(new OverloadedException("Too much."));
        (await NextAsync()).Reply.Complete([200]);

        await Assert.ThrowsAsync<OverloadedException>(() => failed);
        Assert.Equal(200, await next);
    }

    private Task<Command> NextAsync() => _sent.Reader.ReadAsync().AsTask().WaitAsync(EngineCluster.WaitLimit);

    private sealed record Command(long[] Ids, CancellationToken Token)
    {
        public CallSource<long[]> Reply { get; } = new();
    }
}
