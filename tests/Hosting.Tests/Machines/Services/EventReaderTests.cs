using DEngine.Core.StateMachine;
using DEngine.Hosting.Tests.Engine;
using DEngine.Protocol.Services;
using static DEngine.Hosting.Tests.Services.Shops;
using static DEngine.Tests.Shared.Shop;

namespace DEngine.Hosting.Tests.Services;

/// <summary>Readers of a service's stored events.</summary>
public sealed class EventReaderTests
{
    [Fact]
    public async Task A_remote_reader_and_senders_survive_the_loss_of_the_leader_without_gaps_or_duplicates()
    {
        const int Count = 200;
        await using EngineCluster cluster = await StartAsync(3, EngineCluster.Quick);
        int first = (int)(await cluster.LeaderAsync()).NodeId;
        using var proxy = new Network.Tests.LoopbackProxy(cluster.PortOf(first));
        await using var client = new DEngineClient(new DEngineClientOptions { Endpoints = [proxy.Address], RequestTimeout = EngineCluster.WaitLimit });
        IServiceClient shop = client.Service("shop");
        Task<List<ServiceEvent>> reading = shop.TakeAsync(Count);
        var receipts = new string[Count];
        await Parallel.ForAsync(0, Count, new ParallelOptions { MaxDegreeOfParallelism = 10 }, async (i, token) =>
        {
            if (i == Count / 2)
            {
                // The connection breaks first, so requests in flight lose their responses.
                proxy.Dispose();
                await cluster.StopNodeAsync(first);
            }

            receipts[(await shop.SendAsync(new Buy($"item {i}"), token)).Number - 1] = $"item {i}";
        });

        Assert.Equal(receipts, (await reading).Select(read => read.Is(out Bought? bought) ? bought.Item : read.Name));
        Assert.Equal(Count, await cluster.Any.Service("shop").QueryAsync(new Takings()));
    }

    [Fact]
    public async Task A_waiting_reader_is_woken_by_its_event_and_only_an_embedded_one_sees_hidden_events()
    {
        await using EngineCluster cluster = await StartAsync(1);
        IServiceClient local = cluster.Any.Service("shop");
        await local.SendAsync(new Buy("old"));

        // This client's requests wait longer than the test does, so only a wake-up brings the event.
        await using var client = new DEngineClient(new DEngineClientOptions { Endpoints = [cluster.EndpointOf(1)], SilenceTimeout = TimeSpan.FromHours(1) });
        EventPosition newest = await client.Service("shop").GetNewestPositionAsync();
        (Task<List<ServiceEvent>> all, Task<List<ServiceEvent>> exposed) = (local.TakeAsync(2, newest), client.Service("shop").TakeAsync(1, newest));
        await client.Service("shop").SendAsync(new Buy("new"));

        Assert.Equal(["Audited", "Bought"], (await all).Select(read => read.Name));
        ServiceEvent seen = Assert.Single(await exposed.WaitAsync(TimeSpan.FromMilliseconds(ServiceRead.WaitMsMax / 2)));
        Assert.True(seen.Is(out Bought? bought));
        Assert.Equal((new Bought("new"), await local.GetNewestPositionAsync()), (bought, seen.Position));

        Task waiting = local.TakeAsync(1, seen.Position);
        await cluster.StopNodeAsync(1);
        await Assert.ThrowsAsync<NotReadyException>(() => waiting);
    }

    [Fact]
    public async Task A_reader_that_is_too_far_behind_or_from_another_lineage_gets_the_position_where_retained_events_begin()
    {
        await using EngineCluster cluster = await StartAsync(1);
        await using DEngineClient client = cluster.ClientAt(1);
        await Task.WhenAll(Enumerable.Range(0, 90).Select(_ => client.Service("shop").SendAsync(new Buy("tea", Paper: 200_000)).AsTask()));
        foreach (IServiceClient shop in (IServiceClient[])[client.Service("shop"), cluster.Any.Service("shop")])
        {
            EventPosition newest = await shop.GetNewestPositionAsync();
            var lost = await Assert.ThrowsAsync<EventsLostException>(() => shop.TakeAsync(1));
            Assert.False(lost.HasHistoryChanged);
            Assert.Equal("Wrapped", (await shop.ReadEventsAsync(lost.KeptAfter!.Value).FirstAsync(read => read.Position == newest)).Name);
            foreach (EventPosition foreign in (EventPosition[])[newest with { History = newest.History + 1 }, newest with { Number = newest.Number + 1 }])
            {
                var changed = await Assert.ThrowsAsync<EventsLostException>(() => shop.TakeAsync(1, foreign));
                Assert.Equal((true, lost.KeptAfter), (changed.HasHistoryChanged, changed.KeptAfter));
            }
        }
    }

    [Fact]
    public async Task A_reader_that_is_ahead_of_its_node_waits_until_the_node_has_caught_up()
    {
        await using EngineCluster cluster = await StartAsync(3);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        int behind = leader.NodeId == 1 ? 2 : 1;
        await cluster.StopNodeAsync(behind);
        await leader.Service("shop").SendAsync(new Buy("seen"));
        EventPosition seen = await leader.Service("shop").GetNewestPositionAsync();
        await leader.Service("shop").SendAsync(new Buy("next"));

        ServiceEvent next = Assert.Single(await (await cluster.StartNodeAsync(behind)).Service("shop").TakeAsync(1, seen));
        Assert.Equal(seen.Number + 1, next.Position.Number);
    }

    [Fact]
    public async Task The_stored_events_of_a_JSON_state_machine_are_read_in_its_own_process_only()
    {
        await using var cluster = new EngineCluster(1) { StateMachines = { ["bell"] = () => new Bell() } };
        EmbeddedEngine engine = await cluster.StartNodeAsync(1);
        await engine.StateMachine<Bell>().ProposeAsync("tea");
        Assert.True(Assert.Single(await engine.Service("bell").TakeAsync(1)).Is(out Bought? bought));
        Assert.Equal("tea", bought.Item);

        await using DEngineClient client = cluster.ClientAt(1);
        await AssertRejectedAsync(client.Service("bell").GetNewestPositionAsync(), ErrorCodes.NotFound, "does not expose a service");
    }

    private sealed class Bell() : JsonStateMachine<int, string, int>(0)
    {
        protected override (int, int) Apply(int state, string command, ApplyContext context)
        {
            context.Emit(new Bought(command));
            return (state + 1, state);
        }
    }
}
