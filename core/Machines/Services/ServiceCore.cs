using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using DEngine.Core.StateMachine.Json;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Services;

/// <summary>A state machine that has a <see cref="ServiceCore"/>.</summary>
internal interface IServiceHolder
{
    ServiceCore Service { get; }
}

/// <summary>
/// What <see cref="ReplicatedService{TState}"/> and <see cref="JsonStateMachine{TState, TCommand, TReply}"/> share, as far as it does not depend on the type of
/// the state: their messages, and what each <see cref="ServiceCommand"/> does. The loop's thread, unless a member says otherwise.
/// </summary>
/// <param name="json">The application's options; null: by reflection.</param>
internal abstract class ServiceCore(JsonSerializerOptions? json)
{
    /// <summary>Types of event that were emitted without being added. What is here depends on the process, so it only saves work, and decides nothing.</summary>
    private readonly Dictionary<Type, MessageType> _unlistedEvents = [];

    /// <summary>The engine knows of it, and so fires its timers and serves its events.</summary>
    public bool IsAdopted { get; private set; }

    /// <summary>Any thread.</summary>
    public MessageTable Messages { get; } = new();

    /// <summary>The application's options; null: by reflection.</summary>
    public JsonSerializerOptions? Json => json;

    /// <summary>Is called when <see cref="Published"/> has other events than before. It must not block. The host sets it before the node starts.</summary>
    public Action? OnEventsPublished { get; set; }

    /// <summary>The same for its pending calls, and for <see cref="IsCongested"/>.</summary>
    public Action? OnCallsPublished { get; set; }

    /// <summary>
    /// The leader begins no attempt, because a result may emit and call again, and so is a producer like a timer (U14). Attempts under way go on. Any thread reads it.
    /// </summary>
    public bool IsCongested
    {
        get;
        set
        {
            if (field == value) return;
            field = value;
            OnCallsPublished?.Invoke();
        }
    }

    /// <summary>The bound of <see cref="ServiceData.FailedTimers"/>. It is part of feature level 0.5, because all replicas must drop alike. The simulator makes it small.</summary>
    public long FailedTimerBytesMax { get; set; } = 16 << 20;

    /// <summary>The handlers and the bound of events that this program wants in the log. The host sets it before the node starts.</summary>
    public ServiceCommand.Configure Setup { get; set; } = new(EventLog.DefaultBytesMax, []);

    /// <summary>The same on every node. The simulator makes them small.</summary>
    public IdempotencyBounds KeyBounds { get; set; } = IdempotencyBounds.Usual;

    /// <summary>While this node leads, it fires no timer and gives no call up. The host sets it before the node starts.</summary>
    public bool IsHeld { get; set; }

    /// <summary>The first index of the newest term in which this node leads, or has led. Earlier calls are inherited. Any thread reads it.</summary>
    public long TermStartIndex { get; set; }

    /// <summary>
    /// The largest <see cref="ServiceTime.DateOffsetMs"/> of the term that began at <see cref="TermStartIndex"/>, or <see cref="long.MinValue"/> if it has no
    /// date. It does not follow a date that steps back, so a call that has timed out stays timed out. Any thread reads it.
    /// </summary>
    public long TermDateOffsetMs { get; set; } = long.MinValue;

    /// <summary>The elapsed time by which this node last judged deadlines. Any thread reads it.</summary>
    public TimeSpan JudgedTime { get; set; }

    /// <summary>As of the last entry applied.</summary>
    public abstract ServiceData Applied { get; protected set; }

    /// <summary>Any thread.</summary>
    public abstract ServiceData Published { get; }

    /// <summary>How often the state has been replaced. Afterwards the same number may belong to another event. Any thread.</summary>
    public abstract int Restores { get; }

    /// <summary>The timer or the result that the last <see cref="ServiceCommand"/> has run; null: none.</summary>
    public KeptCommand? Ran { get; private set; }

    /// <summary>The one type of command of a <see cref="JsonStateMachine{TState, TCommand, TReply}"/>; null in a service.</summary>
    public CommandType? Unnamed { get; set; }

    /// <summary>What may differ between nodes, and is not refused.</summary>
    public JsonWarnings Warnings => Rules.Warnings;

    /// <summary>What may keep the state from being saved, and is not refused.</summary>
    public JsonWarnings HaltWarnings { get; } = new();

    protected abstract JsonRules Rules { get; }

    /// <summary>The state as of the last entry applied, as the parts of one JSON document. Any thread may enumerate them; each is valid until the next.</summary>
    public abstract IEnumerable<ReadOnlyMemory<byte>> CaptureJson();

    /// <summary>The core of a state machine that the caller is going to run; null: it has none.</summary>
    public static ServiceCore? Adopt(IStateMachine machine)
    {
        ServiceCore? service = (machine as IServiceHolder)?.Service;
        service?.IsAdopted = true;
        return service;
    }

    public MessageFormat<T> FormatOf<T>(JsonStrictness strictness) => new(new JsonFormat<T>(json, Rules, strictness), json);

    /// <summary>Why a caller may not name this command; null: it may. It runs no code of the application. Any thread.</summary>
    public Refusal? RefusalOfName(ServiceCommand.Call call)
    {
        // The exact name is required here, because the leader judges the words of a command by it.
        bool isKnown = Messages.Find(call.Message) is CommandType { Role: MessageRole.Command } type && type.Name == call.Message && (type.IsExposed || !call.IsRemote);
        return isKnown ? null : new(CommandStatus.Malformed, RefusalCause.UnknownMessage) { Subject = Messages.DescribeUnknown(call.Message, call.IsRemote) };
    }

    /// <summary>Why the JSON of a command, whose name is known, can never be applied; null: it can. It does not depend on the state. Any thread.</summary>
    [SuppressMessage("Design", "CA1031", Justification = "The constructors of the application's messages may throw anything.")]
    public Refusal? RefusalOfJson(ServiceCommand.Call call)
    {
        MessageType type = Messages.Find(call.Message)!;
        try
        {
            // This finds values that nodes would read differently, such as a local time.
            type.Format.Check(type.Format.Read(call.Json.Span) ?? throw new JsonException("It is null."), "command");

            // Below level 0.5 a native program sorts some keys by the culture, and two of them may then be equal.
            if (Rules.IsNative) _ = type.Format.Normalize(call.Json.Span, FeatureLevel.Fourth);
            return null;
        }
        catch (Exception unfit) when (unfit is not OutOfMemoryException)
        {
            return new(CommandStatus.Malformed, RefusalCause.UnfitJson) { Subject = DescribeUnfit(type, unfit) };
        }
    }

    /// <summary>Whether a command has been applied under its idempotency key, so that a repeat only gets the reply.</summary>
    public bool Remembers(ServiceCommand.Call call, string? caller, FeatureLevel level) =>
        call.IdempotencyKey.Length > 0 && KeySpellings.Find(Applied.Keys, caller, call.IdempotencyKey, level) is not null;

    /// <summary>What a caller is told about a message that cannot be read.</summary>
    public static string DescribeUnfit(MessageType type, Exception unfit) =>
        $"The JSON is not a valid {type.Name}: {(unfit is InvalidDataException { InnerException: { } inner } ? inner : unfit).Message}";

    /// <summary>Applies the body of a <see cref="ServiceCommand"/>, and writes a <see cref="ServiceReply"/>.</summary>
    /// <exception cref="InvalidDataException">Another version of the application has written the command, and this one cannot read it (U1).</exception>
    public void Apply(in ApplyContext context, ReadOnlyMemory<byte> body, IBufferWriter<byte> reply)
    {
        Ran = null;
        ServiceCommand? entry = ServiceCommand.TryRead(body);
        switch (entry)
        {
            case ServiceCommand.Call { IdempotencyKey: "" } call:
                Answer(CommandNamed(call.Message).Run(call.Json.Span, context with { HasSender = true }), reply);
                return;
            case ServiceCommand.Call call:
                ApplyOnce(context with { HasSender = true }, call, reply);
                return;
            case ServiceCommand.Fire or ServiceCommand.EndCall or ServiceCommand.Resolve when Take(entry, context) is { } kept:
                if (entry is ServiceCommand.Resolve { IsRetry: false }) break;
                Answer(Run(kept, context), reply);
                return;
            case ServiceCommand.EndCall or ServiceCommand.Resolve:
                ServiceReply.Write(reply, ServiceStatus.Ok, ServiceCommand.TooLate);
                return;
            case ServiceCommand.Configure setup:
                Replace(Applied.Events.With(setup));
                break;
            case ServiceCommand.Handled progress:
                Replace(Applied.Events.With(progress));
                break;
            case ServiceCommand.RemoveHandler removal:
                Replace(Applied.Events.With(removal));
                break;
            case null:
                ServiceReply.Write(reply, ServiceStatus.Failed, "FormatException"u8);
                return;
        }

        ServiceReply.Write(reply, ServiceStatus.Ok, []);
    }

    /// <summary>An operator has left this entry out. Its timer or call is used up all the same, or the next entry would halt the state machine again (U10).</summary>
    public void Skip(in ApplyContext context, ReadOnlyMemory<byte> body)
    {
        if (Take(ServiceCommand.TryRead(body), context) is { } skipped) OnSkipped(skipped, context);
    }

    /// <summary>A call's result may be the only record of a payment, so a skipped one is kept like one that has thrown (U13).</summary>
    public void OnSkipped(KeptCommand skipped, in ApplyContext context)
    {
        if (!skipped.IsTimer) Applied = Applied.With(new FailedCommand(context.Index, context.DateMs, "Skipped", skipped), FailedTimerBytesMax);
    }

    /// <summary>Why this program could not run a timer or a result, and would halt on it; null: it can. Any thread.</summary>
    [SuppressMessage("Design", "CA1031", Justification = "The constructors of the application's messages may throw anything.")]
    public string? ObstacleTo(KeptCommand kept)
    {
        try
        {
            MessageType type = kept.IsTimer ? CommandNamed(kept.Message) : CallNamed(kept.Message);
            _ = type.Format.Read(kept.Json);
            if (kept.Outcome == CallOutcome.Answered) _ = type.Answer!.Read(kept.Body.Span);
            return null;
        }
        catch (Exception unfit) when (unfit is not OutOfMemoryException)
        {
            return unfit.Message;
        }
    }

    /// <exception cref="ArgumentException">The state machine has no such command.</exception>
    public CommandType TimerTypeOf(object command) => Unnamed is { } only
        ? only.Format.Type.IsInstanceOfType(command) ? only
            : throw new ArgumentException($"The command of a timer must be a {TypeFacts.NameOf(only.Format.Type)}, not a {command.GetType().Name}.", nameof(command))
        : Messages.Find(command.GetType()) as CommandType
            ?? throw new ArgumentException($"The service has no handler for {command.GetType().Name}. Add one with AddTimer in its constructor.", nameof(command));

    /// <summary>An event needs no registration unless it is exposed, or is passed as a type that it derives from.</summary>
    public MessageType EventTypeOf<TEvent>(TEvent emitted)
        where TEvent : IEvent
    {
        if ((Messages.Find(emitted.GetType()) ?? Messages.Find(typeof(TEvent))) is { Role: MessageRole.Event } known) return known;
        if (emitted.GetType() != typeof(TEvent))
            throw new NotSupportedException($"Emit was given a {emitted.GetType().Name} as {typeof(TEvent).Name}. Pass it as its own type, or add it with AddEvent.");
        if (_unlistedEvents.TryGetValue(typeof(TEvent), out MessageType? unlisted)) return unlisted;
        unlisted = DescribeEvent<TEvent>();
        Messages.CheckIsNew(unlisted);
        return _unlistedEvents[typeof(TEvent)] = unlisted;
    }

    /// <summary>The type of an event that this instance has emitted.</summary>
    public MessageType EmittedType(string name) => Messages.Find(name) ?? _unlistedEvents.Values.First(type => type.Name == name);

    public MessageType AddEvent<TEvent>() => Messages.Add(DescribeEvent<TEvent>());

    private MessageType DescribeEvent<TEvent>() => new(NamePrefix.OfMessage(typeof(TEvent)), MessageRole.Event, FormatOf<TEvent>(JsonStrictness.Loose));

    private static void Answer(CommandOutcome outcome, IBufferWriter<byte> reply)
    {
        // Nodes compare their replies, and the text of an exception may differ between two versions of .NET.
        if (outcome.Failure is { } failure) ServiceReply.Write(reply, ServiceStatus.Failed, Encoding.UTF8.GetBytes(failure.GetType().Name));
        else ServiceReply.Write(reply, ServiceStatus.Ok, outcome.Reply);
    }

    private CommandType CommandNamed(string name) => (name.Length == 0 ? Unnamed : Messages.Find(name) as CommandType)
        ?? throw new InvalidDataException($"The log has the command \"{name}\", for which this program has no handler. Nothing is lost: run a version that has one.");

    private CallType CallNamed(string name) => Messages.Find(name) as CallType
        ?? throw new InvalidDataException($"The log has a call \"{name}\", which this program has not added. Nothing is lost: run a version that has it.");

    /// <summary>A command that has thrown is not remembered: it has changed nothing, so a repeat may run it again.</summary>
    private void ApplyOnce(in ApplyContext context, ServiceCommand.Call call, IBufferWriter<byte> reply)
    {
        CommandType type = CommandNamed(call.Message);

        // A handler sends all its commands for one event with one key. Others can guess that key, and must not be able to take it.
        string? owner = call.IsOfHandler ? $"\0{type.Name}" : context.Caller;
        string key = RememberedKeys.KeyOf(owner, call.IdempotencyKey);
        var fingerprint = new MessageFingerprint(type, call.Json, context.Level);
        if (KeySpellings.Find(Applied.Keys, owner, call.IdempotencyKey, context.Level) is { } first)
        {
            if (fingerprint.Matches(first.Fingerprint)) ServiceReply.Write(reply, ServiceStatus.Ok, first.Reply);
            else ServiceReply.Write(reply, ServiceStatus.KeyReused, []);
            return;
        }

        CommandOutcome outcome = type.Run(call.Json.Span, context);
        if (outcome.Failure is null)
            Applied = Applied with { Keys = Applied.Keys.With(new(key, fingerprint.Value, context.Time, outcome.Reply), KeyBounds, context.Level) };
        Answer(outcome, reply);
    }

    private KeptCommand? Take(ServiceCommand? entry, in ApplyContext context)
    {
        if (Applied.KeptFor(entry, ServiceTime.Of(context)) is not { } kept) return null;
        Applied = Applied.Without(kept);
        return kept;
    }

    /// <summary>No caller would learn that the command has thrown, so it is kept then (U13).</summary>
    private CommandOutcome Run(KeptCommand kept, in ApplyContext context)
    {
        Ran = kept;
        CommandOutcome outcome = kept.IsTimer ? CommandNamed(kept.Message).Run(kept.Json, context) : CallNamed(kept.Message).Run(kept, context);
        if (outcome.Failure is { } failure && context.Level >= FeatureLevel.Fifth)
            Applied = Applied.With(new FailedCommand(context.Index, context.DateMs, failure.GetType().Name, kept), FailedTimerBytesMax);
        return outcome;
    }

    private void Replace(EventLog events)
    {
        if (!ReferenceEquals(events, Applied.Events)) Applied = Applied with { Events = events };
    }
}
