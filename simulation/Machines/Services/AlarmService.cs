using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;

namespace DEngine.Simulation.Machines.Services;

/// <summary>
/// The swarm's service: callers set and cancel alarms and leave notes, and the state counts what has happened. Version 2 has a new command, a new handler, and a
/// hook for the raise. Its bound holds only a few events, so a handler that lags holds callers up, and a reader that lags loses events.
/// </summary>
internal sealed class AlarmService : ReplicatedService<long>
{
    private const long EventBytesMax = 2_000;

    private static readonly ServiceCodec Codec = new(new AlarmService(version: 2));

    private int _commandsToMishap;

    private AlarmService(int version)
        : base(0, version)
    {
        PieceBytes = 200;
        AddCommand<SetAlarm, long>((count, set, context) => Set(count, set.Alarm, set.Trouble, context)).Expose();
        AddCommand<Cancel, bool>((count, cancel, context) => (count + 1, context.CancelTimer(cancel.Key)));
        AddCommand<Note, long>(Leave).Expose();
        AddTimer<Alarm>(Ring);
        if (version >= 2) AddCommand<Snooze, long>((count, snooze, context) => Set(count, snooze.Alarm, Trouble.None, context)).Expose();
        HandlerId[] handlers = [new("Bell", nameof(Rang)), new("Clerk", nameof(Noted)), new("Auditor", nameof(Rang))];
        ((IServiceHolder)this).Service.Setup = new ServiceCommand.Configure(EventBytesMax, version >= 2 ? handlers : handlers[..2]);
    }

    /// <summary>What a command does after it has scheduled and emitted.</summary>
    internal enum Trouble
    {
        None,
        Throws,

        /// <summary>It halts every node, until an operator skips it.</summary>
        Halts,
    }

    /// <summary>All nodes run one release and none halts, so its backups are restored.</summary>
    public static OwnMachine Plain { get; } = new(() => new AlarmService(2), dice => Draw(dice, mayHalt: false), CreateModel)
    {
        IsService = true,
        MayRequireLogins = true,
        TimeSkipMax = TimeSpan.FromMinutes(1),
    };

    /// <summary>Nodes are updated and put back, commands and timers halt all nodes, and single nodes halt by a mishap.</summary>
    public static OwnMachine Faults { get; } = Plain with { MakeCommand = dice => Draw(dice, mayHalt: true), CreateOld = () => new AlarmService(1), MayFail = true };

    /// <summary>A call that emits an event.</summary>
    public static byte[] NoteOf(int token) => Codec.Encode(new Note(token));

    /// <summary>In some processes, one command halts this replica alone.</summary>
    public void Arm(ref DeterministicRandom random) => _commandsToMishap = random.Chance(0.3) ? 1 + (int)random.Next(20) : 0;

    protected override long OnVersionRaised(long state, int previousVersion, ApplyContext context)
    {
        context.Emit(new Raised(context.NewGuid()));
        return state + 1_000;
    }

    private static byte[] Draw(Dice dice, bool mayHalt)
    {
        Trouble DrawTrouble() => dice.Next(60) switch
        {
            0 when mayHalt => Trouble.Halts,
            < 6 => Trouble.Throws,
            _ => Trouble.None,
        };

        string key = $"a{dice.Next(6)}";
        var alarm = new Alarm(key, dice.Next(dice.Pick(1, 50, 500, 50_000)), dice.Next(1_000_000), dice.Pick(0, 0, 0, 2), DrawTrouble());
        int token = dice.Next(16);
        return dice.Next(10) switch
        {
            < 4 => Codec.Encode(new SetAlarm(alarm, DrawTrouble())),
            4 => Codec.Encode(new Snooze(alarm)),
            5 => Codec.Encode(new Cancel(key)),
            6 => NoteOf(token),

            // A caller repeats its key with the same note, and now and then by mistake with another.
            _ => Codec.Encode(new Note(dice.Next(10) == 0 ? -1 : token), idempotencyKey: $"k{token}"),
        };
    }

    private static Action<Applied<IStateMachine, byte[], byte[]>> CreateModel()
    {
        (var timers, var calls) = (new TimerChecker(), new KeyedCallChecker());
        return applied =>
        {
            MachineCoverage.Decoded decoded = Codec.Decode(applied.Command, applied.Reply);
            if (decoded.Command is Snooze && applied.Context.Version < 2)
                throw new InvalidOperationException($"a command of version 2 has entered the log under version {applied.Context.Version}");
            timers.OnApplied(applied.Context.Time, applied.TimerKey, decoded, applied.Timers);
            IdempotencyBounds bounds = ((IServiceHolder)applied.State).Service.KeyBounds;
            if (CallText.Read(applied.Command).IdempotencyKey is [_, ..] key)
                calls.OnApplied($"{applied.Context.Caller}/{key}", decoded, hasEmitted: applied.StoredEvents.Count > 0, applied.Context.Time, bounds);
        };
    }

    private (long, long) Set(long count, Alarm alarm, Trouble trouble, ApplyContext context)
    {
        context.Schedule(alarm.Key, TimeSpan.FromMilliseconds(alarm.DelayMs), alarm);
        Suffer(trouble);
        return (count + 1, count);
    }

    private (long, long) Leave(long count, Note note, ApplyContext context)
    {
        context.Emit(new Noted(note.Token, context.NextRandom(1_000_000)));
        Suffer(Trouble.None);
        return (count + 1, count);
    }

    private long Ring(long count, Alarm alarm, ApplyContext context)
    {
        context.Emit(new Rang(alarm.Token, context.Time));
        if (alarm.Repeats > 0) context.Schedule(alarm.Key, TimeSpan.FromMilliseconds(alarm.DelayMs), alarm with { Repeats = alarm.Repeats - 1 });
        Suffer(alarm.Trouble);
        return count + 1;
    }

    /// <summary>A service answers most exceptions. One that speaks of the installation halts it.</summary>
    private void Suffer(Trouble trouble)
    {
        if (--_commandsToMishap == 0 || trouble == Trouble.Halts) throw new TypeLoadException("The alarm service is broken.");
        if (trouble == Trouble.Throws) throw new InvalidOperationException("The alarm is refused.");
    }

    internal sealed record Alarm(string Key, int DelayMs, int Token, int Repeats = 0, Trouble Trouble = Trouble.None);

    internal sealed record SetAlarm(Alarm Alarm, Trouble Trouble = Trouble.None) : ICommand<long>;

    internal sealed record Snooze(Alarm Alarm) : ICommand<long>;

    internal sealed record Cancel(string Key) : ICommand<bool>;

    internal sealed record Note(int Token) : ICommand<long>;

    internal sealed record Noted(int Token, int Lot) : IEvent;

    internal sealed record Rang(int Token, TimeSpan Time) : IEvent;

    internal sealed record Raised(Guid Id) : IEvent;
}
