using DEngine.Core.StateMachine;
using static DEngine.Hosting.Tests.Handlers.TheatreCluster;

namespace DEngine.Hosting.Tests.Handlers;

/// <summary>An outage of a handler's dependency takes bounded memory, and the service recovers from it on its own (U14).</summary>
public sealed class OutageTests
{
    private const int Bound = 4000, EventBytesMax = 200;

    private EmbeddedTestCluster? _cluster;
    private volatile bool _isDown = true;

    private EmbeddedEngine Node => _cluster!.Running[0];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Two_services_that_send_commands_to_each_other_recover_from_an_outage_while_callers_keep_both_full(bool respondsByProposal)
    {
        await using EmbeddedTestCluster cluster = _cluster = await LoggedCluster.StartAsync(1, new EngineServices
        {
            StateMachines = { ["orders"] = () => respondsByProposal ? new JsonDesk() : new Desk(), ["payments"] = () => new Desk() },
            Events =
            {
                ["orders"] = HandledBy((asked, key, token) => Node.Service("payments").SendAsync(new Ask(asked.Id), key, token).AsTask()),
                ["payments"] = HandledBy((asked, key, token) => _isDown ? throw new IOException() : asked.Id < 0 ? Task.CompletedTask
                    : respondsByProposal ? Node.StateMachine<JsonDesk>().ProposeAsync(0, token).AsTask()
                    : Node.Service("orders").SendAsync(new Done(), key, token).AsTask()),
            },
            RequestTimeout = Waiting.Limit,
        });
        int placed = 0;
        await Waiting.UntilAsync(async () => !await TryAsync(PlaceAsync) && (await Node.GetStateMachineAsync("payments")).Events!.Bytes > 2 * Bound
            && (await Node.GetStateMachineAsync("orders")).Handlers[0].Pending == 0);
        StorageFullException rejected = await Assert.ThrowsAsync<StorageFullException>(PlaceAsync);
        Assert.Contains("dengine machine show payments", rejected.Message, StringComparison.Ordinal);
        Assert.InRange((await Node.GetStateMachineAsync("payments")).Events!.Bytes, 2 * Bound, (3 * Bound) + (2 * EventBytesMax));

        _isDown = false;
        await Waiting.UntilAsync(async () =>
        {
            while (await TryAsync(() => Node.Service("payments").SendAsync(new Ask(-1)).AsTask()) && DoneCount() < placed) await Task.Yield();
            return DoneCount() >= placed;
        });
        Assert.Equal(placed, DoneCount());
        await Waiting.UntilAsync(() => TryAsync(PlaceAsync));

        int DoneCount() => respondsByProposal ? Node.StateMachine<JsonDesk>().Local.State : Node.StateMachine<Desk>("orders").Local.State;

        async Task PlaceAsync()
        {
            if (respondsByProposal) await Node.StateMachine<JsonDesk>().ProposeAsync(placed + 1);
            else await Node.Service("orders").SendAsync(new Ask(placed + 1));
            placed++;
        }
    }

    [Fact]
    public async Task Timers_wait_for_a_stuck_handler_can_be_cancelled_meanwhile_and_resume_afterwards()
    {
        await using EmbeddedTestCluster cluster = _cluster = await LoggedCluster.StartAsync(1, new EngineServices
        {
            StateMachines = { ["desk"] = () => new Desk() },
            Events = { ["desk"] = HandledBy((_, _, _) => _isDown ? throw new IOException() : Task.CompletedTask) },
            RequestTimeout = Waiting.Limit,
        });
        IServiceClient desk = Node.Service("desk");
        await desk.SendAsync(new Subscribe());
        await Waiting.UntilAsync(async () => (await Node.GetStateMachineAsync("desk")).Timers[0].TimeLeft < TimeSpan.FromMilliseconds(-500)
            && Measure(Node, "dengine_stored_events_bytes") > 2 * Bound);
        Assert.InRange(Measure(Node, "dengine_stored_events_bytes"), 2 * Bound, (2 * Bound) + (2 * EventBytesMax));
        await Assert.ThrowsAsync<StorageFullException>(() => desk.SendAsync(new Ask(1)).AsTask());
        Assert.True(await desk.SendAsync(new Unsubscribe("one")));

        long stopped = (await desk.GetNewestPositionAsync()).Number;
        _isDown = false;
        await Waiting.UntilAsync(async () => (await desk.GetNewestPositionAsync()).Number > stopped + 10);
    }

    [Fact]
    public async Task Calls_that_emit_and_call_again_wait_for_a_stuck_handler_and_resume_afterwards()
    {
        await using EmbeddedTestCluster cluster = _cluster = await LoggedCluster.StartAsync(1, new EngineServices
        {
            StateMachines = { ["desk"] = () => new Desk() },
            Events = { ["desk"] = HandledBy((_, _, _) => _isDown ? throw new IOException() : Task.CompletedTask) },
            Calls = { ["desk"] = new CallHandlers().Add<Poll, bool>((_, _, _) => Task.FromResult(true)) },
            RequestTimeout = Waiting.Limit,
        });
        IServiceClient desk = Node.Service("desk");
        await desk.SendAsync(new BeginPolling());
        await Waiting.UntilAsync(async () => (await Node.GetStateMachineAsync("desk")) is var shown && shown.Events!.Bytes > 2 * Bound
            && (shown.Calls[0].Age > TimeSpan.FromMilliseconds(500) || shown.Events.Bytes > 10 * Bound));
        Assert.InRange(Measure(Node, "dengine_stored_events_bytes"), 2 * Bound, (2 * Bound) + (3 * EventBytesMax));

        long stopped = (await desk.GetNewestPositionAsync()).Number;
        _isDown = false;
        await Waiting.UntilAsync(async () => (await desk.GetNewestPositionAsync()).Number > stopped + 10);
    }

    private static StoredEventOptions HandledBy(Func<Asked, string, CancellationToken, Task> handle) =>
        new StoredEventOptions { BytesMax = Bound }.AddHandler<Asked>("Clerk", (asked, context, token) => handle(asked, context.IdempotencyKey, token));

    private static async Task<bool> TryAsync(Func<Task> send)
    {
        try
        {
            await send();
            return true;
        }
        catch (StorageFullException)
        {
            return false;
        }
    }

    internal sealed record Ask(int Id) : ICommand<bool>;

    internal sealed record Done : ICommand<bool>;

    internal sealed record Subscribe : ICommand<bool>;

    internal sealed record Unsubscribe(string Key) : ICommand<bool>;

    internal sealed record BeginPolling : ICommand<bool>;

    internal sealed record Poll : ICall<bool>;

    internal sealed record Tick(string Key);

    internal sealed record Asked(int Id) : IEvent;

    /// <summary>A service whose state counts the Done commands.</summary>
    internal sealed class Desk : ReplicatedService<int>
    {
        public Desk()
            : base(0)
        {
            AddCommand<Ask, bool>((done, ask, context) =>
            {
                context.Emit(new Asked(ask.Id));
                return (done, true);
            });
            AddCommand<Done, bool>((done, _, _) => (done + 1, true));
            AddCommand<Subscribe, bool>((done, _, context) => (OnTick(OnTick(done, new Tick("one"), context), new Tick("two"), context), true));
            AddCommand<Unsubscribe, bool>((done, order, context) => (done, context.CancelTimer(order.Key))).Shrinks();
            AddTimer<Tick>(OnTick);
            AddCommand<BeginPolling, bool>((done, _, context) => (OnPolled(done, context), true));
            AddCall<Poll, bool>((done, _, _, context) => OnPolled(done, context));
        }

        private static int OnPolled(int done, ApplyContext context)
        {
            context.Emit(new Asked(0));
            context.Call("poll", new Poll());
            return done;
        }

        private static int OnTick(int done, Tick tick, ApplyContext context)
        {
            context.Emit(new Asked(0));
            context.Schedule(tick.Key, TimeSpan.FromMilliseconds(1), tick);
            return done;
        }
    }

    /// <summary>The command 0 counts one item as done. Any other command emits an Asked event.</summary>
    internal sealed class JsonDesk() : JsonStateMachine<int, int, bool>(0, version: 1)
    {
        protected override (int State, bool Reply) Apply(int state, int command, ApplyContext context)
        {
            if (command != 0) context.Emit(new Asked(command));
            return (command == 0 ? state + 1 : state, true);
        }
    }
}
