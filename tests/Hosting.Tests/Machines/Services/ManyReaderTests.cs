using DEngine.Hosting.Tests.Engine;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;
using DEngine.Services;
using static DEngine.Hosting.Tests.Services.Shops;
using static DEngine.Tests.Shared.Shop;

namespace DEngine.Hosting.Tests.Services;

/// <summary>One client with many event readers of one service, as in a web front end that has a reader for each open page.</summary>
public sealed class ManyReaderTests
{
    /// <summary>More than the number of concurrent requests that a connection allows.</summary>
    private const int Readers = 5000;

    [Fact]
    public async Task Thousands_of_readers_get_their_own_events_with_few_requests_and_delay_no_query()
    {
        const int Before = 50, After = 20;
        await using EngineCluster cluster = await StartAsync(1);
        await using DEngineClient client = cluster.ClientAt(1);
        var counted = new CountingChannel(client.Service("shop"));
        var shop = new ServiceClient(counted, given: null) { SharedReads = new SharedEventReads() };
        for (int i = 0; i < Before; i++) await shop.SendAsync(new Buy($"{i}"));
        List<ServiceEvent> old = await shop.TakeAsync(Before);

        using var leaving = new CancellationTokenSource();
        Task left = shop.ReadEventsAsync(old[^1].Position, leaving.Token).FirstAsync().AsTask();
        await using IAsyncEnumerator<ServiceEvent> slow = shop.ReadEventsAsync().GetAsyncEnumerator();
        await slow.MoveNextAsync();
        Task<List<ServiceEvent>>[] readers =
            [.. Enumerable.Range(0, Readers).Select(i => shop.TakeAsync(Before - 1 - (i % Before) + After, old[i % Before].Position))];
        await leaving.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => left);
        for (int i = Before; i < Before + After; i++)
        {
            await shop.SendAsync(new Buy($"{i}"));
            Assert.Equal(1, await shop.QueryAsync(new CountOf($"{i}")));
        }

        EventPosition[] all = [.. (await shop.TakeAsync(Before + After)).Select(read => read.Position)];
        for (int i = 0; i < Readers; i++) Assert.Equal(all[((i % Before) + 1)..], (await readers[i]).Select(read => read.Position));
        Assert.True(await slow.MoveNextAsync());
        Assert.Equal(all[1], slow.Current.Position);
        Assert.InRange(counted.MaxInFlight, 1, 3);
    }

    [Fact]
    public async Task Idle_readers_of_separate_service_clients_leave_capacity_for_queries()
    {
        await using EngineCluster cluster = await StartAsync(1);
        await using DEngineClient client = cluster.ClientAt(1);
        Task<List<ServiceEvent>>[] readers = [.. Enumerable.Range(0, Readers).Select(_ => client.Service("shop").TakeAsync(1))];
        await Task.WhenAll(Enumerable.Range(0, 2000).Select(_ => client.Service("shop").QueryAsync(new CountOf("tea")).AsTask()));
        await client.Service("shop").SendAsync(new Buy("tea"));
        await Task.WhenAll(readers);
    }

    [Fact]
    public async Task The_waiting_readers_of_a_client_from_an_older_release_leave_capacity_for_its_queries()
    {
        await using EngineCluster cluster = await StartAsync(1);
        await using DEngineClient client = cluster.ClientAt(1);
        IServiceChannel channel = ((ServiceClient)client.Service("shop")).Channel;
        var wait = new ServiceRead.Events("shop", default, TimeSpan.FromMilliseconds(ServiceRead.WaitMsMax));
        List<Task<ServiceResponse>> readers = [];
        while (!readers.Exists(reader => reader.IsFaulted))
        {
            readers.AddRange(Enumerable.Range(0, 500).Select(_ => channel.ReadAsync(wait, consistency: null, CancellationToken.None)));
            Assert.Equal(0, await client.Service("shop").QueryAsync(new CountOf("tea")));
        }

        Assert.Equal(0, await client.Service("shop").QueryAsync(new CountOf("tea")));
    }

    [Fact]
    public async Task A_wrong_position_ends_its_own_reader_and_a_halt_ends_all()
    {
        await using EngineCluster cluster = await StartAsync(1);
        await using DEngineClient client = cluster.ClientAt(1);
        IServiceClient shop = client.Service("shop");
        await Task.WhenAll(Enumerable.Range(0, 90).Select(_ => shop.SendAsync(new Buy("tea", Paper: 200_000)).AsTask()));
        EventPosition newest = await shop.GetNewestPositionAsync();
        Task<List<ServiceEvent>>[] sound =
            [.. Enumerable.Range(0, 100).Select(i => shop.TakeAsync(2, new EventPosition(newest.Number - 1, i % 2 == 0 ? 0 : newest.History)))];
        EventPosition[] wrong = [default, newest with { History = newest.History + 1 }, newest with { Number = newest.Number + 9 }];
        EventsLostException[] lost = await Task.WhenAll(wrong.Select(after => Assert.ThrowsAsync<EventsLostException>(() => shop.TakeAsync(1, after))));
        Assert.Equal([false, true, true], lost.Select(error => error.HasHistoryChanged));
        await shop.SendAsync(new Buy("jam"));
        Assert.All(await Task.WhenAll(sound), events => Assert.Equal(["Wrapped", "Bought"], events.Select(read => read.Name)));

        newest = await shop.GetNewestPositionAsync();
        Task[] halted = [.. Enumerable.Range(0, 100).Select(_ => Assert.ThrowsAsync<StateMachineHaltedException>(() => shop.TakeAsync(1, newest)))];
        await Assert.ThrowsAnyAsync<DEngineException>(async () => await shop.SendAsync(new Buy("poison")));
        await Task.WhenAll(halted);
    }

    /// <summary>Counts the event requests that are in flight.</summary>
    private sealed class CountingChannel(IServiceClient service) : IServiceChannel
    {
        private readonly IServiceChannel _inner = ((ServiceClient)service).Channel;
        private readonly Lock _gate = new();
        private int _inFlight;

        public int MaxInFlight { get; private set; }

        public string Name => _inner.Name;

        public TimeSpan EventWait => _inner.EventWait;

        public byte[] Write(string name, object message, System.Text.Json.JsonSerializerOptions json) => _inner.Write(name, message, json);

        public Threads.Call<ReadOnlyMemory<byte>> SendAsync(string message, string idempotencyKey, byte[] json, CancellationToken cancellationToken) =>
            _inner.SendAsync(message, idempotencyKey, json, cancellationToken);

        public async Task<ServiceResponse> ReadAsync(ServiceRead read, ReadConsistency? consistency, CancellationToken cancellationToken)
        {
            int count = read is ServiceRead.Events ? 1 : 0;
            lock (_gate) MaxInFlight = Math.Max(MaxInFlight, _inFlight += count);
            ServiceResponse response = await _inner.ReadAsync(read, consistency, cancellationToken);
            lock (_gate) _inFlight -= count;
            return response;
        }
    }
}
