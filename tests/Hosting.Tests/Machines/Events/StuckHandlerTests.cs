using DEngine.Hosting.Tests.Access;
using static DEngine.Hosting.Tests.Handlers.TheatreCluster;

namespace DEngine.Hosting.Tests.Handlers;

/// <summary>An operator sees a handler that is stuck, and can get past it.</summary>
public sealed class StuckHandlerTests
{
    [Fact]
    public async Task An_event_that_keeps_failing_is_reported_and_a_skip_at_any_node_skips_it_alone()
    {
        await using var cluster = new TheatreCluster
        {
            OnMail = mail => mail.Seat is 2 or 3 ? throw new FormatException("No such address.") : Task.CompletedTask,
        };
        await cluster.StartAsync(3);
        await SecuredCluster.SecureAsync(cluster.Any);
        await cluster.BuyAsync(1, 2, 3, 4);
        EventPosition stuck = (await cluster.UntilCalledAsync(2)).Context.Position;
        await Waiting.UntilAsync(() => cluster.Nodes.Running.Any(engine => engine.Metrics.StuckEventHandlers == 1));
        EmbeddedEngine leader = cluster.Nodes.Running.MaxBy(engine => Measure(engine, "dengine_handler_failures_total"))!;
        Assert.InRange(Measure(leader, "dengine_handler_failures_total"), 5, 12);
        Assert.Equal(3, Measure(leader, "dengine_handler_pending_events"));
        Assert.Equal((stuck, "FormatException: No such address."), leader.Parts.Handlers.LastFailureOf(Name, "Mailer:Sold") is { } last
            ? (last.Position, last.Error)
            : default);
        Assert.Single(cluster.LinesWith($"dengine machine skip-event seats Mailer:Sold {stuck}"));
        Assert.Single(cluster.LinesWith($"[Node {leader.NodeId}] The event handler Mailer:Sold of \"seats\" failed on event"));
        Assert.Contains(cluster.Calls, mail => mail.Context.Attempt == 5);

        EmbeddedEngine other = cluster.Nodes.Running.First(engine => engine != leader);
        EventPosition[] wrong =
        [
            default, stuck with { Number = stuck.Number + 1 }, stuck with { Number = stuck.Number + 2 }, stuck with { History = 1 }, new(99),
        ];
        foreach (EventPosition position in wrong) await Assert.ThrowsAsync<InvalidRequestException>(() => other.SkipEventAsync(Name, "Mailer:Sold", position));
        await Assert.ThrowsAsync<InvalidRequestException>(() => other.SkipEventAsync("stalls", "Mailer:Sold", stuck));
        var unknown = await Assert.ThrowsAsync<InvalidRequestException>(() => other.SkipEventAsync(Name, "Postman", stuck));
        Assert.Contains("Mailer:Sold", unknown.Message, StringComparison.Ordinal);

        Assert.True(await other.SkipEventAsync(Name, "Mailer:Sold", stuck));
        Mail next = await cluster.UntilCalledAsync(3);
        Assert.False(await other.SkipEventAsync(Name, "Mailer:Sold", stuck));
        Assert.Equal((1, 2), (next.Context.Attempt, Measure(other, "dengine_handler_pending_events")));
        Assert.True(await other.SkipEventAsync(Name, "Mailer", new EventPosition(next.Context.Position.Number)));
        await cluster.UntilCalledAsync(4);
        await cluster.UntilRecordedAsync();
        Assert.All(cluster.Nodes.Running, engine => Assert.Equal(0, engine.Metrics.StuckEventHandlers));
        Assert.Null(leader.Parts.Handlers.LastFailureOf(Name, "Mailer:Sold"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_call_that_hangs_is_reported_and_a_skip_gets_past_it(bool heedsToken)
    {
        await using var cluster = new TheatreCluster
        {
            StuckAfter = TimeSpan.FromMilliseconds(100),
            StopTimeout = heedsToken ? Waiting.Limit : TimeSpan.FromMilliseconds(200),
            OnMail = mail => mail.Seat == 1 ? Task.Delay(Timeout.Infinite, heedsToken ? mail.Token : default) : Task.CompletedTask,
        };
        await cluster.StartAsync(1);
        await cluster.BuyAsync(1, 2);
        Mail hung = await cluster.UntilCalledAsync(1);
        await Waiting.UntilAsync(() => cluster.Any.Metrics.StuckEventHandlers == 1);
        Assert.Single(cluster.LinesWith("did not return within 0.1 s"));

        await cluster.Any.SkipEventAsync(Name, "Mailer:Sold", hung.Context.Position);
        await cluster.UntilCalledAsync(2);
        Assert.True(hung.Token.IsCancellationRequested);
        Assert.Equal(heedsToken ? 0 : 1, cluster.LinesWith("is still running for event").Length);
    }

    [Fact]
    public async Task A_handler_call_that_ignores_its_token_blocks_neither_the_next_leader_nor_later_events_on_its_own_node()
    {
        await using var cluster = new TheatreCluster { StopTimeout = TimeSpan.FromMilliseconds(200) };
        cluster.OnMail = _ => cluster.Calls.Length == 1 ? new TaskCompletionSource().Task : Task.CompletedTask;
        await cluster.StartAsync(2);
        await cluster.BuyAsync(1, 2);
        await cluster.UntilCalledAsync(1);
        EmbeddedEngine first = await cluster.Nodes.WaitForLeaderAsync();
        await first.TransferLeadershipAsync();
        await cluster.UntilCalledAsync(2);

        await Waiting.UntilAsync(() => cluster.LinesWith("has now stopped").Length > 0);
        await first.TransferLeadershipAsync(first.NodeId);
        await cluster.BuyAsync(3);
        await cluster.UntilCalledAsync(3);
        Assert.Null(first.Parts.Tenures.Services.Hung);
    }

    [Fact]
    public async Task A_handler_that_a_release_has_dropped_is_reported_and_holds_its_events_until_it_is_removed()
    {
        await using var cluster = new TheatreCluster { BytesMax = 2000 };
        await cluster.StartAsync(1);
        await cluster.BuyAsync(1);
        await cluster.UntilRecordedAsync();
        await cluster.Nodes.StartNodeAsync(1, cluster.Services(hasMailer: false));
        await Assert.ThrowsAsync<StorageFullException>(() => cluster.BuyAsync([.. Enumerable.Range(2, 20)]));
        Assert.Equal(1, cluster.Any.Metrics.StuckEventHandlers);
        await Waiting.UntilAsync(() => cluster.LinesWith("dengine machine remove-handler seats Mailer:Sold").Length > 0);

        Assert.True(await cluster.Any.RemoveEventHandlerAsync(Name, "Mailer:Sold"));
        Assert.False(await cluster.Any.RemoveEventHandlerAsync(Name, "Mailer:Sold"));
        await cluster.BuyAsync([.. Enumerable.Range(30, 20)]);
        Assert.Equal(0, cluster.Any.Metrics.StuckEventHandlers);
        Assert.InRange(Measure(cluster.Any, "dengine_stored_events_bytes"), 1, 2000);

        // A release that adds the handler again sends no mail for past events.
        await cluster.Nodes.StartNodeAsync(1);
        await cluster.BuyAsync(50);
        await cluster.UntilCalledAsync(50);
        Assert.Equal([1, 50], cluster.Calls.Select(mail => mail.Seat));
    }
}
