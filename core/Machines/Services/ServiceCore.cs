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
/// The logic that <see cref="ReplicatedService{TState}"/> and <see cref="JsonStateMachine{TState, TCommand, TReply}"/> share and that does not depend on the
/// type of the state: their messages, and the effect of each <see cref="ServiceCommand"/>. Use it only on the event loop, unless a member says otherwise.
/// </summary>
/// <param name="json">The application's options, or null to use reflection.</param>
internal abstract class ServiceCore(JsonSerializerOptions? json)
{
    /// <summary>
    /// The event types that were emitted without being registered. The contents depend on the process, so this is only a cache, and must not affect any result.
    /// </summary>
    private readonly Dictionary<Type, MessageType> _unlistedEvents = [];

    /// <summary>Whether the engine knows about this service, and therefore fires its timers and serves its events.</summary>
    public bool IsAdopted { get; private set; }

    /// <summary>The registered message types. Any thread may read them.</summary>
    public MessageTable Messages { get; } = new();

    /// <summary>The application's options, or null to use reflection.</summary>
    public JsonSerializerOptions? Json => json;

    /// <summary>
    /// A callback that is invoked when the events in <see cref="Published"/> have changed. It must not block. The host sets it before the node starts.
    /// </summary>
    public Action? OnEventsPublished { get; set; }

    /// <summary>
    /// A callback like <see cref="OnEventsPublished"/>, which is invoked when the published pending calls or <see cref="IsCongested"/> have changed.
    /// </summary>
    public Action? OnCallsPublished { get; set; }

    /// <summary>
    /// Whether the leader must not start new call attempts. A call's result may emit events and make further calls, so it produces work just as a timer does
    /// (U14). Attempts in progress continue. Any thread may read this property.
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

    /// <summary>
    /// The size limit of <see cref="ServiceData.FailedTimers"/>. It is part of feature level 0.5, because all replicas must drop the same timers. The simulator
    /// reduces it.
    /// </summary>
    public long FailedTimerBytesMax { get; set; } = 16 << 20;

    /// <summary>
    /// The event handlers and the size limit for events that this application wants to record in the log. The host sets it before the node starts.
    /// </summary>
    public ServiceCommand.Configure Setup { get; set; } = new(EventLog.DefaultBytesMax, []);

    /// <summary>The limits for idempotency keys, which must be the same on every node. The simulator reduces them.</summary>
    public IdempotencyBounds KeyBounds { get; set; } = IdempotencyBounds.Default;

    /// <summary>Whether this node, while it is the leader, neither fires timers nor gives up calls. The host sets it before the node starts.</summary>
    public bool IsHeld { get; set; }

    /// <summary>
    /// The first index of the newest term in which this node is or was the leader. Calls that were made before that index are inherited. Any thread may read
    /// it.
    /// </summary>
    public long TermStartIndex { get; set; }

    /// <summary>
    /// The largest <see cref="ServiceTime.DateOffsetMs"/> of the term that began at <see cref="TermStartIndex"/>, or <see cref="long.MinValue"/> if the term
    /// has no date. It does not decrease when the date is set back, so a call that has timed out stays timed out. Any thread may read it.
    /// </summary>
    public long TermDateOffsetMs { get; set; } = long.MinValue;

    /// <summary>The elapsed time against which this node last checked deadlines. Any thread may read it.</summary>
    public TimeSpan LastDeadlineCheckTime { get; set; }

    /// <summary>The service's data as of the last applied entry.</summary>
    public abstract ServiceData Applied { get; protected set; }

    /// <summary>The service's published data. Any thread may read it.</summary>
    public abstract ServiceData Published { get; }

    /// <summary>
    /// The number of times that the state has been replaced. After a replacement, an event number may refer to a different event. Any thread may read it.
    /// </summary>
    public abstract int Restores { get; }

    /// <summary>The timer or call result that the last <see cref="ServiceCommand"/> ran, or null if it ran none.</summary>
    public KeptCommand? Ran { get; private set; }

    /// <summary>The only command type of a <see cref="JsonStateMachine{TState, TCommand, TReply}"/>, or null for a service.</summary>
    public CommandType? Unnamed { get; set; }

    /// <summary>Warnings about values that may differ between nodes, but are not rejected.</summary>
    public JsonWarnings Warnings => Rules.Warnings;

    /// <summary>Warnings about values that may prevent the state from being saved, but are not rejected.</summary>
    public JsonWarnings HaltWarnings { get; } = new();

    /// <summary>The circumstances of this process that may affect how the state is written. States are comparable only if these are the same.</summary>
    public abstract string DescribeEnvironment { get; }

    protected abstract JsonRules Rules { get; }

    /// <summary>
    /// Returns the state as of the last applied entry, as the parts of one JSON document. Any thread may enumerate them. Each part is valid until the next one
    /// is requested.
    /// </summary>
    public abstract IEnumerable<ReadOnlyMemory<byte>> CaptureJson();

    /// <summary>
    /// Returns the core of a state machine that the caller is going to run, and marks it as adopted. Returns null if the state machine has no core.
    /// </summary>
    public static ServiceCore? Adopt(IStateMachine machine)
    {
        ServiceCore? service = (machine as IServiceHolder)?.Service;
        service?.IsAdopted = true;
        return service;
    }

    public MessageFormat<T> FormatOf<T>(JsonStrictness strictness) => new(new JsonFormat<T>(json, Rules, strictness), json);

    /// <summary>Returns the reason why a caller may not use this command name, or null if it may. It runs no application code. Thread-safe.</summary>
    public Rejection? RejectionOfName(ServiceCommand.Call call)
    {
        // The name must match in case too, because the leader checks it against the command names that the members have announced.
        bool isKnown = Messages.Find(call.Message) is CommandType { Role: MessageRole.Command } type
            && type.Name == call.Message && (type.IsExposed || !call.IsRemote);
        return isKnown ? null : new(CommandStatus.Malformed, RejectionCause.UnknownMessage) { Subject = Messages.DescribeUnknown(call.Message, call.IsRemote) };
    }

    /// <summary>
    /// Returns the reason why the JSON of a command with a known name can never be applied, or null if it can. The result does not depend on the state.
    /// Thread-safe.
    /// </summary>
    [SuppressMessage("Design", "CA1031", Justification = "The constructors of the application's messages may throw anything.")]
    public Rejection? RejectionOfJson(ServiceCommand.Call call)
    {
        MessageType type = Messages.Find(call.Message)!;
        try
        {
            // This finds values that nodes would read differently, such as a local time.
            type.Format.Check(type.Format.Read(call.Json.Span) ?? throw new JsonException("It is null."), "command");

            // Below feature level 0.5, a Native AOT application sorts some keys by the culture, and two of them may then compare as equal.
            if (Rules.IsNative) _ = type.Format.Normalize(call.Json.Span, FeatureLevel.Fourth);
            return null;
        }
        catch (Exception unfit) when (unfit is not OutOfMemoryException)
        {
            return new(CommandStatus.Malformed, RejectionCause.UnfitJson) { Subject = DescribeInvalidJson(type, unfit) };
        }
    }

    /// <summary>Returns whether a command has already been applied under this idempotency key, so that a retry changes nothing.</summary>
    public bool Remembers(ServiceCommand.Call call, string? caller, FeatureLevel level) => call.IdempotencyKey is [_, ..] key
        && (KeySpellings.Find(Applied.Keys, caller, key, level) is not null || Applied.Keys.IsEvicted(caller, key, TimeSpan.Zero));

    /// <summary>Returns the error text for a message that cannot be read.</summary>
    public static string DescribeInvalidJson(MessageType type, Exception unfit) =>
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
                WriteReply(CommandNamed(call.Message).Run(call.Json.Span, context with { HasSender = true }), reply);
                return;
            case ServiceCommand.Call call:
                ApplyOnce(context with { HasSender = true }, call, reply);
                return;
            case ServiceCommand.Fire or ServiceCommand.EndCall or ServiceCommand.Resolve when Take(entry, context) is { } kept:
                if (entry is ServiceCommand.Resolve { IsRetry: false }) break;
                WriteReply(Run(kept, context), reply);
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

    /// <summary>
    /// Handles an entry that an operator has skipped. Its timer or call is still consumed, because the next entry would otherwise halt the state machine again
    /// (U10).
    /// </summary>
    public void Skip(in ApplyContext context, ReadOnlyMemory<byte> body)
    {
        if (Take(ServiceCommand.TryRead(body), context) is { } skipped) OnSkipped(skipped, context);
    }

    /// <summary>Keeps a skipped call result as if its command had thrown, because it may be the only record of a payment (U13).</summary>
    public void OnSkipped(KeptCommand skipped, in ApplyContext context)
    {
        if (!skipped.IsTimer) Applied = Applied.With(new FailedCommand(context.Index, context.DateMs, "Skipped", skipped), FailedTimerBytesMax);
    }

    /// <summary>
    /// Returns the reason why this application could not run a timer or a call result, and would halt on it, or null if it can run it. Thread-safe.
    /// </summary>
    [SuppressMessage("Design", "CA1031", Justification = "The constructors of the application's messages may throw anything.")]
    public string? FindReasonCannotRun(KeptCommand kept)
    {
        try
        {
            MessageType type = kept.IsTimer ? CommandNamed(kept.Message) : CallNamed(kept.Message);
            _ = type.Format.Read(kept.Json);
            if (kept.Outcome == CallOutcome.Answered) _ = type.ReplyFormat!.Read(kept.Body.Span);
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
            : throw new ArgumentException(
                $"The command of a timer must be a {TypeFacts.NameOf(only.Format.Type)}, not a {command.GetType().Name}.", nameof(command))
        : Messages.Find(command.GetType()) as CommandType
            ?? throw new ArgumentException(
                $"The service has no handler for {command.GetType().Name}. Add one with AddTimer in its constructor.", nameof(command));

    /// <summary>Returns the message type of an event. An event needs no registration unless it is exposed, or is passed as one of its base types.</summary>
    public MessageType EventTypeOf<TEvent>(TEvent emitted)
        where TEvent : IEvent
    {
        if ((Messages.Find(emitted.GetType()) ?? Messages.Find(typeof(TEvent))) is { Role: MessageRole.Event } known) return known;
        if (emitted.GetType() != typeof(TEvent))
            throw new NotSupportedException(
                $"Emit was given a {emitted.GetType().Name} as {typeof(TEvent).Name}. Pass it as its own type, or add it with AddEvent.");
        if (_unlistedEvents.TryGetValue(typeof(TEvent), out MessageType? unlisted)) return unlisted;
        unlisted = DescribeEvent<TEvent>();
        Messages.CheckIsNew(unlisted);
        return _unlistedEvents[typeof(TEvent)] = unlisted;
    }

    /// <summary>The type of an event that this instance has emitted.</summary>
    public MessageType EmittedType(string name) => Messages.Find(name) ?? _unlistedEvents.Values.First(type => type.Name == name);

    public MessageType AddEvent<TEvent>() => Messages.Add(DescribeEvent<TEvent>());

    private MessageType DescribeEvent<TEvent>() => new(NamePrefix.OfMessage(typeof(TEvent)), MessageRole.Event, FormatOf<TEvent>(JsonStrictness.Loose));

    private static void WriteReply(CommandOutcome outcome, IBufferWriter<byte> reply)
    {
        // Nodes compare their replies, and the text of an exception may differ between two versions of .NET.
        if (outcome.Failure is { } failure) ServiceReply.Write(reply, ServiceStatus.Failed, Encoding.UTF8.GetBytes(failure.GetType().Name));
        else ServiceReply.Write(reply, ServiceStatus.Ok, outcome.Reply);
    }

    private CommandType CommandNamed(string name) => (name.Length == 0 ? Unnamed : Messages.Find(name) as CommandType)
        ?? throw new InvalidDataException(
            $"The log has the command \"{name}\", for which this program has no handler. Nothing is lost: run a version that has one.");

    private CallType CallNamed(string name) => Messages.Find(name) as CallType
        ?? throw new InvalidDataException($"The log has a call \"{name}\", which this program has not added. Nothing is lost: run a version that has it.");

    /// <summary>
    /// Applies a command at most once for its idempotency key. A command that has thrown is not remembered, because it has changed nothing, so a retry may run
    /// it again.
    /// </summary>
    private void ApplyOnce(in ApplyContext context, ServiceCommand.Call call, IBufferWriter<byte> reply)
    {
        CommandType type = CommandNamed(call.Message);

        // An event handler sends all its commands for one event with the same key. Other callers can guess that key, and must not be able to claim it.
        string? owner = call.IsFromHandler ? RememberedKeys.HandlersOf(type.Name) : context.Caller;
        string key = RememberedKeys.KeyOf(owner, call.IdempotencyKey);
        var fingerprint = new MessageFingerprint(type, call.Json, context.Level);
        if (KeySpellings.Find(Applied.Keys, owner, call.IdempotencyKey, context.Level) is { } first)
        {
            if (fingerprint.Matches(first.Fingerprint)) ServiceReply.Write(reply, ServiceStatus.Ok, first.Reply);
            else ServiceReply.Write(reply, ServiceStatus.KeyReused, []);
            return;
        }

        if (Applied.Keys.IsEvicted(owner, call.IdempotencyKey, context.Time))
        {
            ServiceReply.Write(reply, ServiceStatus.KeyReused, ServiceReply.Evicted);
            return;
        }

        CommandOutcome outcome = type.Run(call.Json.Span, context);
        if (outcome.Failure is null)
            Applied = Applied with { Keys = Applied.Keys.With(new(key, fingerprint.Value, context.Time, outcome.Reply), KeyBounds, context.Level) };
        WriteReply(outcome, reply);
    }

    private KeptCommand? Take(ServiceCommand? entry, in ApplyContext context)
    {
        if (Applied.KeptFor(entry, ServiceTime.Of(context)) is not { } kept) return null;
        Applied = Applied.Without(kept);
        return kept;
    }

    /// <summary>Runs a timer or a call result. If its command throws, the command is kept, because no caller would learn of the failure (U13).</summary>
    private CommandOutcome Run(KeptCommand kept, in ApplyContext context)
    {
        Ran = kept;
        CommandOutcome outcome = kept.IsTimer ? CommandNamed(kept.Message).Run(kept.Json, context) : CallNamed(kept.Message).Run(kept, context);
        if (outcome.Failure is { } failure && context.Rules.KeepsFailedTimers)
            Applied = Applied.With(new FailedCommand(context.Index, context.DateMs, failure.GetType().Name, kept), FailedTimerBytesMax);
        return outcome;
    }

    private void Replace(EventLog events)
    {
        if (!ReferenceEquals(events, Applied.Events)) Applied = Applied with { Events = events };
    }
}
