using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Services;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Machines.Services;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Language;
using DEngine.Simulation.Tests.Invariants;
using DEngine.Simulation.World;
using static DEngine.Simulation.Machines.Services.AlarmService;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Machines;

/// <summary>Each test gives the checkers of a service timers, calls or events that no correct cluster has.</summary>
[Trait("Size", "Medium")]
public sealed class ServiceCheckerTests
{
    private static readonly Alarm Bell = new("a", DelayMs: 100, Token: 1);
    private static readonly HandlerId Clerk = new("Clerk", nameof(Noted));
    private static readonly ApplyContext Context = new(1) { History = 7, Level = FeatureLevel.Fourth };

    private readonly EventHistory _history = new();

    /// <summary>The history has a handler, and then three events for it.</summary>
    public ServiceCheckerTests()
    {
        _history.OnApplied(EventLog.Empty, new ServiceCommand.Configure(1_000, [Clerk]));
        _history.OnApplied(
            Enumerable.Range(1, 3).Aggregate(EventLog.Empty, (log, i) => log.With(nameof(Noted), [(byte)i], Context with { Index = i })), setup: null);
    }

    [Fact]
    public void A_timer_fires_once_and_not_early()
    {
        AssertViolation("the timer a", "fires early", () => Fire(WithBell(), Ms(99)));
        TimerChecker checker = WithBell();
        Fire(checker, Ms(101));
        AssertViolation("the timer a", "although it has fired", () => Fire(checker, Ms(102)));
    }

    [Fact]
    public void A_timer_that_was_replaced_or_cancelled_does_not_fire_and_no_other_is_lost()
    {
        TimerChecker replaced = WithBell(), cancelled = WithBell();
        Alarm other = Bell with { Token = 2 };
        replaced.OnApplied(default, null, new(new SetAlarm(other), 0L, null), [new("a", Ms(100), other)]);
        AssertViolation("the timer a", "was replaced", () => Fire(replaced, Ms(101)));
        cancelled.OnApplied(default, null, new(new Cancel("a"), true, null), []);
        AssertViolation("the timer a", "was cancelled", () => Fire(cancelled, Ms(101)));
        AssertViolation("the pending timers", "are []", () => WithBell().OnApplied(default, null, new(new Note(1), 0L, null), []));
    }

    [Fact]
    public void A_dated_timer_does_not_fire_before_its_date_however_much_time_has_elapsed()
    {
        Alarm dated = Bell with { IsDated = true };
        void FireAt(long dateMs)
        {
            var checker = new TimerChecker();
            checker.OnApplied(new(Ms(0), 1_000), null, new(new SetAlarm(dated), 0L, null), [new("a", Ms(100), dated) { DateMs = 1_100 }]);
            checker.OnApplied(new(Ms(500), dateMs), "a", new(dated, null, null), []);
        }

        FireAt(1_100);
        AssertViolation("the timer a", "fires early", () => FireAt(1_099));
    }

    [Fact]
    public void A_call_gets_one_result_which_comes_from_the_external_system_or_is_unknown_after_its_deadline()
    {
        var question = new Question(new Matter("c", Token: 1));
        var outside = new ExternalSystem(Plain);
        var id = new CallId("c", Context.Index, Context.Origin);
        KeptCommand ResultFor(CallId asked)
        {
            ServiceCore service = ((IServiceHolder)Plain.Create()).Service;
            var type = (CallType)service.Messages.Find(nameof(Question))!;
            var call = new PendingCall(asked, default, type.Name, type.Format.Write(question, "request"));
            ServiceCommand.EndCall end = outside.Ask(service, type, call, new Dice((ulong)asked.Index));
            return new("c", type.Name, [], end.Outcome, end.Body);
        }

        CallChecker Asked()
        {
            var checker = new CallChecker();
            checker.OnApplied(Context, new Ask(question.Matter, HasDeadline: true), [id]);
            return checker;
        }

        var unknown = new KeptCommand("c", nameof(Question), [], CallOutcome.Unknown);
        AssertViolation("the call c", "did not return for it",
            () => Asked().OnResult(Ms(1), Context.Term, ResultFor(id with { Index = 9 }), question, outside));
        AssertViolation("the call c", "given up early", () => Asked().OnResult(CallTimeout - Ms(1), Context.Term, unknown, question, outside));
        AssertViolation("the pending calls", "are []", () => Asked().OnApplied(Context, null, []));
        Asked().OnResult(CallTimeout, Context.Term, unknown, question, outside);
        CallChecker responded = Asked();
        responded.OnResult(Ms(1), Context.Term, ResultFor(id), question, outside);
        AssertViolation("the call c", "has had one", () => responded.OnResult(Ms(2), Context.Term, ResultFor(id), question, outside));
    }

    [Fact]
    public void A_command_that_threw_is_kept_and_is_resolved_once()
    {
        var checker = new FailureChecker();
        var thrown = new KeptCommand("a", nameof(Alarm), []);
        checker.OnThrown(5, thrown, Bell);
        checker.OnApplied(null, ServiceData.Blank.With(new FailedCommand(5, 0, "Error", thrown), timerBytesMax: 1_000));
        AssertViolation("the failed entries", "should be [5]", () => checker.OnApplied(null, ServiceData.Blank));
        checker.OnResolved(5, Bell);
        AssertViolation("an admin request", "is not kept", () => checker.OnResolved(5, Bell));
    }

    [Fact]
    public void A_command_with_a_key_is_applied_once()
    {
        var checker = new KeyedCallChecker();
        FeatureLevel level = FeatureLevel.Sixth;
        MachineCoverage.Decoded first = new(new Note(1), 5L, null);
        Apply("k", first, hasEmitted: true);
        Apply("k", first, hasEmitted: false);
        AssertViolation("a second command", "is applied", () => Apply("k", first, hasEmitted: true, ms: 1000));
        AssertViolation("a retry", "should result in", () => Apply("k", first with { Reply = 6L }, hasEmitted: false));
        AssertViolation("a retry", "KeyReused", () => Apply("k", first with { Command = new Note(2) }, hasEmitted: false));

        // The key may be reused when it has expired, and later when newer keys need its space.
        Apply("k", first, hasEmitted: true, ms: 1001);
        foreach (string younger in (string[])["a", "b", "c"]) Apply(younger, first, hasEmitted: true, ms: 1001);
        AssertViolation("a second command", "is applied", () => Apply("k", first, hasEmitted: true, ms: 1100));
        level = FeatureLevel.Seventh;
        Apply("k", first, hasEmitted: true, ms: 1101);

        // From level 0.9, only the reply is evicted.
        MachineCoverage.Decoded rejected = new(first.Command, null, "KeyReused") { ReachedHandler = false };
        AssertViolation("a retry", "should result in", () => Apply("k", rejected, hasEmitted: false, ms: 1300));
        foreach (string younger in (string[])["d", "e", "f"]) Apply(younger, first, hasEmitted: true, ms: 1300);
        Apply("k", rejected, hasEmitted: false, ms: 1300);
        AssertViolation("a second command", "is applied", () => Apply("k", first, hasEmitted: true, ms: 1300));

        void Apply(string key, MachineCoverage.Decoded step, bool hasEmitted, int ms = 0) =>
            checker.OnApplied(key, step, hasEmitted, Ms(ms), new IdempotencyBounds(BytesMax: 1000, AgeMax: Ms(1000), AgeMin: Ms(100)), level);
    }

    [Fact]
    public void A_call_is_applied_once_and_its_client_gets_that_reply()
    {
        var checker = new StateMachineChecker(Plain, new Stage().World.Branches);
        byte[] command = checker.CallOf(NoteOf(1), number: 1).Encode(NamePrefix.Of(MachineDefinition.Name)).Span.ToArray();
        var step = new MachineStep(StepKind.Service, Context, NamePrefix.After(command.AsSpan(1)).ToArray());
        checker.OnApplying(step);
        Assert.Equal(1, checker.OnCallResponded(client: 0, command, [0x20, 0, (byte)'0']).Index);
        AssertViolation("OWN", "no log entry with its command produced that reply", () => checker.OnCallResponded(client: 0, command, [0x20, 0, (byte)'1']));
        AssertViolation("XO", "a second time", () => checker.OnApplying(step with { Context = Context with { Index = 2 } }));
    }

    [Fact]
    public void A_key_identifies_one_event()
    {
        var checker = new EventKeyChecker();
        checker.OnEmitted(_history.All[0], Context);
        checker.OnEmitted(_history.All[0], Context);
        AssertViolation("OWN", "identifies two events", () => checker.OnEmitted(_history.All[1] with { Position = _history.All[0].Position }, Context));
    }

    [Fact]
    public void A_handler_gets_committed_events_in_order_and_may_get_one_again()
    {
        var checker = new DeliveryChecker();
        checker.OnGiven(Clerk, _history.All[0], _history);
        AssertViolation("OWN", "has not handled event 1-", () => checker.OnGiven(Clerk, _history.All[1], _history));
        AssertViolation("OWN", "not a committed event", () => checker.OnGiven(Clerk, _history.All[0] with { Index = 9 }, _history));
        Assert.Equal(Clerk, checker.FindBehind(_history));
        foreach (StoredEvent stored in _history.All) checker.OnHandled(Clerk, stored);
        checker.OnGiven(Clerk, _history.All[1], _history);
        Assert.Null(checker.FindBehind(_history));
    }

    [Fact]
    public void A_reader_sees_no_gap_and_no_duplicate_unless_the_page_reports_it()
    {
        var reader = new SimulatedEventReader();
        reader.OnPage(PageOf(1), _history);
        AssertViolation("OWN", "a gap or a duplicate", () => reader.OnPage(PageOf(3), _history));
        AssertViolation("OWN", "a gap or a duplicate", () => reader.OnPage(PageOf(1, 2), _history));
        AssertViolation("OWN", "is not notified", () => reader.OnPage(PageOf(2), new EventHistory()));
        AssertViolation("OWN", "is on this one", () => reader.OnPage(PageOf(2) with { Status = EventPageStatus.OtherHistory }, _history));
        reader.OnPage(PageOf(2) with { Status = EventPageStatus.Lost, Events = [] }, _history);
        reader.OnPage(PageOf(3), _history);
    }

    /// <summary>The checker gets entries that no node has, at a level without services, so the <see cref="ServiceLivenessChecker"/> times out.</summary>
    [Theory]
    [InlineData("""SetAlarm:{"Alarm":{"Key":"a","DelayMs":0,"Token":1}}""", "a timer does not fire")]
    [InlineData("""Ask:{"Matter":{"Key":"c","Token":1},"HasDeadline":false}""", "a call does not end")]
    [InlineData("""Note:{"Token":1}""", "a handler does not get its events")]
    public void A_cluster_without_faults_must_fire_its_timers_end_its_calls_and_serve_its_handlers(string call, string reason)
    {
        RunPlan plan = PlainPlan.Create() with { Machine = Plain };
        var world = new SimulatedWorld(plan, new RunScript());
        world.Begin();
        world.RunUntil(Ms(1_000));
        StateMachineChecker checker = world.Machine!;
        string? FindUndone() => Missed(world, plan, deadline => ServiceLivenessChecker.FinishWork(world, deadline));
        Assert.Null(FindUndone());
        ServiceCommand[] entries = [new ServiceCommand.Configure(1_000, [Clerk]), CallText.Read(MachineDefinition.Unescape(call))];
        foreach ((int i, ServiceCommand entry) in entries.Index())
            checker.OnApplying(
                new MachineStep(StepKind.Service, Context with { Index = 1_000 + i, Level = FeatureLevel.Newest }, entry.Encode([]).Span[1..].ToArray()));
        AssertViolation("LIVE", reason, FindUndone());
    }

    [Fact]
    public void A_leader_does_not_repeat_a_call_with_a_known_outcome_leave_a_slot_idle_or_skip_a_call_twice()
    {
        PendingCall[] calls = [.. Enumerable.Range(0, 3).Select(i => new PendingCall(new CallId($"c{i}", i, 0), default, nameof(Question), []))];
        PendingCalls pending = calls.Aggregate(PendingCalls.Empty, (all, call) => all.With(call));
        var checker = new AttemptChecker(term: 1);
        void Attempt(int call) => checker.OnAttempt(calls[call], pending, isOverdue: _ => false, Ms(1));
        foreach (PendingCall call in calls) checker.OnDue(call, TimeSpan.Zero);

        Attempt(2);
        AssertViolation("OWN", "skip the call c0", () => Attempt(1));
        checker.OnFailed(calls[2], new RetryBackoff(Ms(2), Ms(8)), TimeSpan.Zero);
        AssertViolation("OWN", "before its pause ends", () => Attempt(2));
        checker.OnOutcome(calls[2]);
        AssertViolation("OWN", "is made again", () => Attempt(2));
        AssertViolation("OWN", "has its outcome", () => checker.OnGivenUp(calls[2].Id));
        AssertViolation("OWN", "although a slot is free", () => checker.OnFreeSlot(nameof(Question), Ms(1), downFailures: 1, needsRetry: _ => true));
        checker.OnGivenUp(calls[0].Id);
        AssertViolation("OWN", "is giving it up", () => Attempt(0));
    }

    [Theory]
    [InlineData(5, 1_000)]
    [InlineData(4, 2_000)]
    public void An_attempt_after_the_deadline_is_detected_and_only_an_inherited_call_has_a_grace_period(long index, int limitMs)
    {
        ServiceCore service = ((IServiceHolder)Plain.Create()).Service;
        var checker = new CallTimeChecker(service, TermStartIndex: 5);
        var call = new PendingCall(new CallId("c", index, 0), default, nameof(Question), []);

        service.LastDeadlineCheckTime = Ms(limitMs);
        checker.OnAttempt(call);
        service.LastDeadlineCheckTime = Ms(limitMs + 2);
        AssertViolation("OWN", "although it had to end", () => checker.OnAttempt(call));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_service_run_has_timers_calls_handlers_and_readers_and_its_scenario_replays_the_same_run(bool hasFaults)
    {
        RunPlan plain = PlainPlan.Create();
        WorkloadPlan load = plain.Workload.With(ClientFunction.Add, 4 * plain.Workload.TotalWeight) with { CounterCount = 1, OperationsMax = 200 };
        RunPlan plan = plain with { Machine = hasFaults ? Faults : Plain, IsForming = true, Workload = load, SafetyPhase = Ms(2_000) };
        var recording = new RunScript();
        RunResult generated = Simulator.Run(plan, new RunOptions { Recording = recording });

        Assert.Equal("passed", generated.Describe());
        Assert.All([Quantity.FiredTimers, Quantity.ProposedResults, Quantity.HandledEvents, Quantity.EventPages],
            quantity => Assert.NotEqual(0, generated.Contents![quantity]));
        Assert.Equal(generated.Summary, ScenarioRunner.Run("service", ScenarioWriter.Write(plan, [], recording, [])).Run.Summary);
    }

    private static TimerChecker WithBell()
    {
        var checker = new TimerChecker();
        checker.OnApplied(default, null, new(new SetAlarm(Bell), 0L, null), [new("a", Ms(100), Bell)]);
        return checker;
    }

    private static void Fire(TimerChecker checker, TimeSpan time) => checker.OnApplied(new(time, 0), "a", new(Bell, null, null), []);

    private EventPage PageOf(params int[] numbers) =>
        new(EventPageStatus.Ok, [.. numbers.Select(number => _history.All[number - 1])], _history.All[numbers[^1] - 1].Position, _history.All[^1].Position);
}
