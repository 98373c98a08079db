using System.Buffers;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using DEngine.Core.StateMachine;
using DEngine.Simulation.Machines;
using Xunit.Abstractions;
using Shelf = System.Collections.Immutable.ImmutableSortedDictionary<int, System.Guid>;

namespace DEngine.Simulation.Tests.Machines;

/// <summary>What an application sees of timers, typed events, dates and random numbers in a simulation.</summary>
[Trait("Size", "Medium")]
public sealed class ServiceSimulationTests(ITestOutputHelper output)
{
    private static readonly TimeSpan LoanTime = TimeSpan.FromMinutes(20);

    [Fact]
    public void A_model_sees_commands_and_timers_with_their_replies_events_and_pending_timers()
    {
        var simulation = MachineSimulation.OfService(() => new Library(), Workload, () =>
        {
            Dictionary<int, TimeSpan> due = [];
            return step =>
            {
                Assert.Equal(step.Command is Recall recalled ? $"book/{recalled.Book}" : null, step.TimerKey);
                switch (step.Command, step.Reply)
                {
                    case (Borrow borrow, Guid):
                        Assert.Equal([new Lent(borrow.Book)], step.Events);
                        due.Add(borrow.Book, step.Context.Time + LoanTime);
                        break;
                    case (GiveBack back, true):
                        Assert.True(due.Remove(back.Book));
                        break;
                    case (Recall recall, null):
                        Assert.True(due.Remove(recall.Book, out TimeSpan at) && at <= step.Context.Time);
                        break;
                }

                Assert.Equal(due.Keys.Order(), step.State.Keys);
                Assert.Equal(due.Select(loan => new ScheduledTimer($"book/{loan.Key}", loan.Value, new Recall(loan.Key))).ToHashSet(), step.Timers.ToHashSet());
            };
        });
        simulation.Sweep(seeds: 3);
        MachineCoverage coverage = simulation.Coverage;
        output.WriteLine(coverage.ToString());

        Assert.Equal(["Borrow", "GiveBack"], coverage.Commands.Keys);
        Assert.Equal(coverage.Replies["Borrow: Guid"], coverage.Events["Lent"]);

        // The timers that were pending when the clients stopped have fired too.
        Assert.Equal(coverage.Events["Lent"], coverage.Replies["GiveBack: True"] + coverage.Timers["Recall"]);
    }

    [Fact]
    public void A_failure_in_a_timer_has_its_stack_trace_and_is_shrunk_and_replayed()
    {
        var simulation = MachineSimulation.OfService(() => new Library(cancelsTimers: false), (dice, _) => dice.Pick<object>(new Borrow(1), new GiveBack(1)));
        simulation.ShrinkEffort = 150;
        SimulationFailedException found = Assert.Throws<SimulationFailedException>(() => simulation.Sweep(seeds: 3, first: 2));
        output.WriteLine(found.Message);
        SimulationFailedException replayed = Assert.Throws<SimulationFailedException>(() => simulation.Replay(found.Scenario));

        Assert.Contains("proposing Borrow:{\"Book\":1}", found.Scenario, StringComparison.Ordinal);
        Assert.All([found, replayed], failure =>
            Assert.Contains("Library.TakeBack(", Assert.IsType<KeyNotFoundException>(failure.InnerException).StackTrace, StringComparison.Ordinal));
        MachineSimulation.OfService(() => new Library(), Workload).Replay(found.Scenario);
    }

    [Fact]
    public void A_hand_written_scenario_fires_a_timer_by_skipping_time_and_the_date_advances_too()
    {
        List<ServiceStep<Shelf>> steps = [];
        MachineSimulation.OfService(() => new Library(), Workload, () => steps.Add).Replay("""
            own-machine application
            until somebody leads
            wait 1s
            c0 add count0 proposing Borrow:{"Book":7}
            until c0 ok
            c0 add count0 skipping 3600s
            wait 1s
            """);

        Assert.Equal([new Borrow(7), new Recall(7)], steps.Select(step => step.Command));
        Assert.InRange(steps[1].Context.UtcNow - steps[0].Context.UtcNow, TimeSpan.FromMinutes(60), TimeSpan.FromMinutes(61));
    }

    [Fact]
    public void A_workload_that_returns_an_unknown_command_fails_with_an_explanation()
    {
        var simulation = MachineSimulation.OfService(() => new Library(), (_, _) => new Recall(1));
        string message = Assert.Throws<SimulationFailedException>(() => simulation.Sweep(seeds: 1)).Message;
        Assert.Contains("Recall is not a command or query of the service", message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_release_runs_its_hook_and_the_timer_that_the_hook_sets()
    {
        MachineSimulation release = MachineSimulation.OfService(() => new Library(version: 2), Workload).UpdatedFrom(() => new Library());
        release.Sweep(seeds: 4);
        Assert.Contains("Stocktake", release.Coverage.Timers);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(100)]
    public void A_json_state_machine_has_timers_and_one_that_repeats_forever_lets_the_run_end(int periodMs)
    {
        var simulation = MachineSimulation.Of(() => new Metronome(TimeSpan.FromMilliseconds(periodMs)), _ => "start", () => step =>
        {
            Assert.Equal(step.Command == "beat" ? "next" : null, step.TimerKey);
            Assert.Equal(step.Reply, Assert.IsType<Beat>(Assert.Single(step.StoredEvents)).Count);
            Assert.Equal("beat", Assert.Single(step.Timers).Command);
        });
        simulation.Sweep(seeds: 2);
        Assert.InRange(simulation.Coverage.Timers["beat"], 2, int.MaxValue);
    }

    [Fact]
    public void A_custom_state_machine_has_ids_random_numbers_and_a_date_that_all_nodes_agree_on()
    {
        HashSet<string> replies = [];
        var simulation =
            MachineSimulation.OfBytes(() => new Lottery(), _ => [1], () => step => replies.Add(Convert.ToHexString(Assert.Single(step.Events).Data.Span)));
        simulation.Sweep(seeds: 1);
        Assert.Equal(simulation.Coverage.Commands["bytes"], replies.Count);
    }

    private static object Workload(Dice dice, ClientView<Shelf, object, object?> client) =>
        client.Replies is [.., (Borrow borrow, Guid loan)] && dice.Next(2) == 0 ? new GiveBack(borrow.Book, loan) : new Borrow(dice.Next(20));

    private sealed record Borrow(int Book) : ICommand<Guid?>;

    private sealed record GiveBack(int Book, Guid? Loan = null) : ICommand<bool>;

    private sealed record Recall(int Book);

    private sealed record Stocktake(int Books);

    private sealed record Lent(int Book) : IEvent;

    private sealed record Beat(int Count) : IEvent;

    /// <summary>Lends books, and recalls those that are not given back in time.</summary>
    private sealed class Library : ReplicatedService<Shelf>
    {
        public Library(int version = 1, bool cancelsTimers = true)
            : base(ImmutableSortedDictionary<int, Guid>.Empty, version)
        {
            AddCommand<Borrow, Guid?>((loans, borrow, context) =>
            {
                if (loans.ContainsKey(borrow.Book)) return (loans, null);
                Guid loan = context.NewGuid();
                context.Schedule($"book/{borrow.Book}", LoanTime, new Recall(borrow.Book));
                context.Emit(new Lent(borrow.Book));
                return (loans.Add(borrow.Book, loan), loan);
            }).Expose();
            AddCommand<GiveBack, bool>((loans, back, context) =>
            {
                if (!loans.TryGetValue(back.Book, out Guid loan) || loan != (back.Loan ?? loan)) return (loans, false);
                if (cancelsTimers) context.CancelTimer($"book/{back.Book}");
                return (loans.Remove(back.Book), true);
            });
            AddTimer<Recall>(TakeBack);
            if (version >= 2) AddTimer<Stocktake>((loans, _, _) => loans);
        }

        protected override Shelf OnVersionRaised(Shelf state, int previousVersion, ApplyContext context)
        {
            context.Schedule("stocktake", TimeSpan.Zero, new Stocktake(state.Count));
            return state;
        }

        [MethodImpl(MethodImplOptions.NoInlining)]
        private static Shelf TakeBack(Shelf loans, Recall recall, ApplyContext context) =>
            loans.ContainsKey(recall.Book) ? loans.Remove(recall.Book) : throw new KeyNotFoundException($"Book {recall.Book} is not lent.");
    }

    private sealed class Metronome(TimeSpan period) : JsonStateMachine<int, string, int>(0, version: 1)
    {
        protected override (int, int) Apply(int count, string command, ApplyContext context)
        {
            context.Schedule("next", period, "beat");
            context.Emit(new Beat(count));
            return (count + 1, count);
        }
    }

    /// <summary>Passes its random values and the date to a <see cref="Ledger"/>, which keeps and emits them.</summary>
    private sealed class Lottery : IStateMachine
    {
        private readonly Ledger _ledger = new();

        public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply) =>
            _ledger.Apply(context, [.. context.NewGuid().ToByteArray(), (byte)context.NextRandom(256), (byte)context.UtcNow.Second], reply);

        public void Publish(long appliedIndex) => _ledger.Publish(appliedIndex);

        public IStateCapture Capture() => _ledger.Capture();

        public IStateRestore BeginRestore() => _ledger.BeginRestore();

        public void Restore(IStateRestore restore, long appliedIndex) => _ledger.Restore(restore, appliedIndex);
    }
}
