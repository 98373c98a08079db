using System.Collections.Immutable;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;

namespace DEngine.Simulation.Machines.Services;

/// <summary>
/// The simulator's built-in service. Callers set and cancel alarms (timers), leave notes (commands that only emit an event) and trigger external calls,
/// and the state counts what has happened. Version 2 adds a command, an event handler, a property of its call responses, and a hook for the version
/// upgrade. The limit on stored events holds only a few, so a lagging handler delays callers, and a lagging reader loses events.
/// </summary>
internal sealed class AlarmService : ReplicatedService<long>, IVariedMachine
{
    /// <summary>The number of failed alarms that fit into <see cref="FailedTimerBytesMax"/>, however long each one is.</summary>
    public const int FailedTimersMax = 2;

    private const long EventBytesMax = 2_000, FailedTimerBytesMax = 1_000;

    /// <summary>The time after which a <see cref="Question"/> times out.</summary>
    public static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(1);

    private static readonly ServiceCodec Codec = new(new AlarmService(version: 2));

    private int _commandsUntilFault;

    private AlarmService(int version, MachineForms forms = default)
        : base(0, version)
    {
        PieceBytes = forms.JsonPieceBytes(200);
        AddCommand<SetAlarm, long>((count, set, context) => Set(count, set.Alarm, set.Trouble, context)).Expose();
        AddCommand<Cancel, bool>((count, cancel, context) => (count + 1, context.CancelTimer(cancel.Key))).Shrinks();
        AddCommand<Note, long>(HandleNote).Expose();
        AddCommand<Ask, long>((count, ask, context) => (Call(count, ask, ask.Trouble, context), count)).Expose();
        AddCommand<Several, int>(DoAll).Expose();
        AddTimer<Alarm>(Ring);
        CallRegistration question = version >= 2 ? AddSecondRelease<Question>() : AddFirstRelease<Question>();
        question.GiveUpAfter(CallTimeout);
        _ = version >= 2 ? AddSecondRelease<Errand>() : AddFirstRelease<Errand>();
        ((IServiceHolder)this).Service.FailedTimerBytesMax = FailedTimerBytesMax;
        if (version >= 2) AddCommand<Snooze, long>((count, snooze, context) => Set(count, snooze.Alarm, Trouble.None, context)).Expose();
        HandlerId[] handlers = [new("Bell", nameof(Rang)), new("Clerk", nameof(Noted)), new("Auditor", nameof(Rang))];
        ((IServiceHolder)this).Service.Setup = new ServiceCommand.Configure(EventBytesMax, version >= 2 ? handlers : handlers[..2]);
    }

    /// <summary>Specifies how a command fails after it has scheduled its timers and emitted its events.</summary>
    internal enum Trouble
    {
        None,
        Throws,

        /// <summary>The command halts every node until an operator skips it.</summary>
        Halts,

        /// <summary>The command throws whenever the count is odd, so a retry may succeed.</summary>
        ThrowsAtTimes,
    }

    internal interface IRequest : ICall<Receipt>, ICall<FirstRelease.Receipt>
    {
        Matter Matter { get; }
    }

    /// <summary>The variant in which all nodes run one release and none halts, so its backups are restored.</summary>
    public static MachineDefinition Plain { get; } = new(() => new AlarmService(2), dice => Generate(dice, mayHalt: false), () => new AlarmModel(Codec).Check)
    {
        IsService = true,
        MayRequireAuthentication = true,
        TimeSkipMax = TimeSpan.FromMinutes(1),
        Responders = new[]
        {
            nameof(Question),
            nameof(Errand),
        }.ToImmutableDictionary(name => name, _ => new CallResponder(static (dice, _) => CreateResponse(dice), KnowsKeys: false)),
    };

    /// <summary>
    /// The variant in which nodes are upgraded and rolled back, commands and timers halt all nodes, and individual nodes halt because of a local fault.
    /// </summary>
    public static MachineDefinition Faults { get; } = Plain with
    {
        MakeCommand = dice => Generate(dice, mayHalt: true),
        CreateOld = () => new AlarmService(1),
        MayFail = true,
    };

    public IStateMachine With(MachineForms forms) => new AlarmService(((IVersionedStateMachine)this).Version, forms);

    public static bool IsDefinedBy(MachineDefinition machine) => machine.Responders == Plain.Responders;

    /// <summary>Returns a command that emits an event.</summary>
    public static byte[] NoteOf(int token) => Codec.Encode(new Note(token));

    /// <inheritdoc cref="ServiceCodec.Encode"/>
    public static byte[] Encode(object command, string idempotencyKey = "") => Codec.Encode(command, idempotencyKey);

    /// <summary>
    /// Returns the external call that a command or a result makes, or null if it makes none. A result may start another call with the key that has just become
    /// free.
    /// </summary>
    public static IRequest? RequestOf(object? command) => command switch
    {
        Ask ask => ask.HasDeadline ? new Question(ask.Matter) : new Errand(ask.Matter),
        IRequest { Matter: { Repeats: > 0 } matter } => new Question(matter with { Repeats = matter.Repeats - 1 }),
        _ => null,
    };

    /// <summary>Returns the simple commands that a command consists of, in order.</summary>
    public static IEnumerable<object> PartsOf(object? command) => command switch
    {
        null => [],
        Several several => several.Parts.Select(part => (object?)part.Set ?? (object?)part.Cancel ?? (object?)part.Note ?? part.Ask!),
        _ => [command],
    };

    /// <summary>Randomly arranges, in some processes, for one command to halt only this replica.</summary>
    public void Arm(ref DeterministicRandom random) => _commandsUntilFault = random.Chance(0.3) ? 1 + (int)random.Next(20) : 0;

    protected override long OnVersionRaised(long state, int previousVersion, ApplyContext context)
    {
        context.Emit(new Raised(context.NewGuid()));
        return state + 1_000;
    }

    private static byte[] Generate(Dice dice, bool mayHalt)
    {
        Trouble GenerateTrouble() => dice.Next(60) switch
        {
            0 when mayHalt => Trouble.Halts,
            < 6 => Trouble.Throws,
            < 16 => Trouble.ThrowsAtTimes,
            _ => Trouble.None,
        };

        string key = $"a{dice.Next(6)}";
        var alarm = new Alarm(key, dice.Next(dice.Pick(1, 50, 500, 50_000)), dice.Next(1_000_000), dice.Pick(0, 0, 0, 2), GenerateTrouble(), dice.Next(3) == 0);
        int token = dice.Next(16);

        // The parts often share the key, so that a command replaces or cancels what it has just set.
        Part GeneratePart() => (dice.Next(5), dice.Next(2) == 0 ? key : $"a{dice.Next(6)}") switch
        {
            ( < 2, var timer) => new Part(Set: new SetAlarm(alarm with { Key = timer, Token = dice.Next(1_000_000), IsDated = dice.Next(3) == 0 })),
            (2, var timer) => new Part(Cancel: new Cancel(timer)),
            (3, _) => new Part(Note: new Note(token)),
            _ => new Part(Ask: new Ask(new Matter($"c{dice.Next(8)}", dice.Next(1_000_000)), HasDeadline: dice.Next(2) == 0)),
        };

        return dice.Next(20) switch
        {
            >= 14 => Codec.Encode(new Several([.. Enumerable.Range(0, 2 + dice.Next(4)).Select(_ => GeneratePart())], GenerateTrouble())),
            < 4 => Codec.Encode(new SetAlarm(alarm, GenerateTrouble())),
            4 => Codec.Encode(new Snooze(alarm)),
            5 => Codec.Encode(new Cancel(key)),
            6 => NoteOf(token),
            < 11 => Codec.Encode(
                new Ask(new Matter($"c{dice.Next(8)}", alarm.Token, alarm.Repeats, alarm.Trouble), HasDeadline: dice.Next(2) == 0, GenerateTrouble())),

            // A caller reuses its idempotency key with the same note, and occasionally by mistake with a different one.
            _ => Codec.Encode(new Note(dice.Next(10) == 0 ? -1 : token), idempotencyKey: $"k{token}"),
        };
    }

    /// <summary>Generates the response to an external call. Each attempt gets a different one, so a response that reaches the wrong call is noticed.</summary>
    private static Receipt CreateResponse(Dice dice) =>
        dice.Next(6) == 0 ? throw new CallFailedException($"refusal {dice.Next(1_000_000)}") : new(dice.Next(1_000_000), Fee: dice.Pick(0, 0, 30));

    private static void Schedule(Alarm alarm, ApplyContext context)
    {
#pragma warning disable RS0030 // The date comes from the log, and no clock is read.
        if (alarm.IsDated) context.ScheduleAt(alarm.Key, context.UtcNow.AddMilliseconds(alarm.DelayMs), alarm);
#pragma warning restore RS0030
        else context.Schedule(alarm.Key, TimeSpan.FromMilliseconds(alarm.DelayMs), alarm);
    }

    private CallRegistration AddFirstRelease<TRequest>()
        where TRequest : IRequest => AddCall<TRequest, FirstRelease.Receipt>((count, request, result, context) =>
        TakeResult(count, request, result.Outcome == CallOutcome.Answered ? new Receipt(result.Answer.Number) : null, context));

    private CallRegistration AddSecondRelease<TRequest>()
        where TRequest : IRequest => AddCall<TRequest, Receipt>((count, request, result, context) =>
        TakeResult(count, request, result.Outcome == CallOutcome.Answered ? result.Answer : null, context));

    private long Call(long count, object command, Trouble trouble, ApplyContext context)
    {
        if (RequestOf(command) is { } request) context.Call<Receipt>(request.Matter.Key, request);
        ThrowIfRequested(trouble, count);
        return count + 1;
    }

    private long TakeResult(long count, IRequest request, Receipt? receipt, ApplyContext context)
    {
        context.Emit(new Rang(receipt is null ? -1 : receipt.Number + receipt.Fee, context.Time));
        return Call(count, request, request.Matter.Trouble, context);
    }

    /// <returns>The new state, and the number of timers that were canceled.</returns>
    private (long, int) DoAll(long count, Several several, ApplyContext context)
    {
        int cancelled = 0;
        foreach (Part part in several.Parts)
        {
            if (part.Set is { } set) Schedule(set.Alarm, context);
            if (part.Cancel is { } cancel && context.CancelTimer(cancel.Key)) cancelled++;
            if (part.Note is { } note) context.Emit(new Noted(note.Token, context.NextRandom(1_000_000)));
            if (RequestOf(part.Ask) is { } request) context.Call<Receipt>(request.Matter.Key, request);
        }

        ThrowIfRequested(several.Trouble, count);
        return (count + 1, cancelled);
    }

    private (long, long) Set(long count, Alarm alarm, Trouble trouble, ApplyContext context)
    {
        Schedule(alarm, context);
        ThrowIfRequested(trouble, count);
        return (count + 1, count);
    }

    private (long, long) HandleNote(long count, Note note, ApplyContext context)
    {
        context.Emit(new Noted(note.Token, context.NextRandom(1_000_000)));
        ThrowIfRequested(Trouble.None, count);
        return (count + 1, count);
    }

    private long Ring(long count, Alarm alarm, ApplyContext context)
    {
        context.Emit(new Rang(alarm.Token, context.Time));
        if (alarm.Repeats > 0) Schedule(alarm with { Repeats = alarm.Repeats - 1 }, context);
        ThrowIfRequested(alarm.Trouble, count);
        return count + 1;
    }

    /// <summary>
    /// Throws the requested failure, if any. A service turns most exceptions into a reply, but one that indicates a broken installation halts it.
    /// </summary>
    private void ThrowIfRequested(Trouble trouble, long count)
    {
        if (--_commandsUntilFault == 0 || trouble == Trouble.Halts) throw new TypeLoadException("The alarm service is broken.");
        if (trouble == Trouble.Throws || (trouble == Trouble.ThrowsAtTimes && count % 2 == 1)) throw new InvalidOperationException("The alarm is refused.");
    }

    internal sealed record Alarm(string Key, int DelayMs, int Token, int Repeats = 0, Trouble Trouble = Trouble.None, bool IsDated = false);

    internal sealed record Matter(string Key, int Token, int Repeats = 0, Trouble Trouble = Trouble.None);

    internal sealed record Ask(Matter Matter, bool HasDeadline, Trouble Trouble = Trouble.None) : ICommand<long>;

    /// <summary>An external call with a deadline.</summary>
    internal sealed record Question(Matter Matter) : IRequest;

    /// <summary>An external call that is retried indefinitely.</summary>
    internal sealed record Errand(Matter Matter) : IRequest;

    /// <summary>
    /// The response to an external call. Version 1 does not know the fee, so a leader does not admit a response with a fee to the log until the version
    /// is raised.
    /// </summary>
    internal sealed record Receipt(int Number, int Fee = 0);

    internal static class FirstRelease
    {
        internal sealed record Receipt(int Number);
    }

    internal sealed record SetAlarm(Alarm Alarm, Trouble Trouble = Trouble.None) : ICommand<long>;

    internal sealed record Snooze(Alarm Alarm) : ICommand<long>;

    internal sealed record Cancel(string Key) : ICommand<bool>;

    internal sealed record Note(int Token) : ICommand<long>;

    /// <summary>A command that performs all its parts, or none if it throws.</summary>
    internal sealed record Several(ImmutableArray<Part> Parts, Trouble Trouble = Trouble.None) : ICommand<int>;

    /// <summary>One part of a compound command. Exactly one of its properties is set.</summary>
    internal sealed record Part(SetAlarm? Set = null, Cancel? Cancel = null, Note? Note = null, Ask? Ask = null);

    internal sealed record Noted(int Token, int Lot) : IEvent;

    internal sealed record Rang(int Token, TimeSpan Time) : IEvent;

    internal sealed record Raised(Guid Id) : IEvent;
}
