using System.Runtime.InteropServices;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// Tracks the random numbers, timers, calls and events that one command produces through its <see cref="ApplyContext"/>. The state machine adopts
/// <see cref="Data"/> only if the command returns normally, so a command that throws schedules and emits nothing. One instance is reused for every command, on
/// the event loop.
/// </summary>
/// <param name="service">The service, or null for a custom <see cref="IStateMachine"/>, which has no timers and no stored events.</param>
internal sealed class CommandScope(ServiceCore? service) : ICommandScope
{
    /// <summary>The value of <see cref="Timeout.InfiniteTimeSpan"/>.</summary>
    public static readonly TimeSpan Infinite = TimeSpan.FromMilliseconds(-1);

    private DeterministicRandom _random;
    private bool _isSeeded;

    public ServiceData Data { get; private set; } = ServiceData.Blank;

    public CommandScope Begin(ServiceData data)
    {
        (Data, _isSeeded) = (data, false);
        return this;
    }

    public void Reset() => Begin(ServiceData.Blank);

    public bool IsCallPending(string key) => Data.HasCall(key);

    /// <summary>
    /// Returns the command's random number generator. Its stream depends on the entry and on the cluster's lineage, so neither another cluster nor a restored
    /// one repeats it.
    /// </summary>
    /// <remarks>A replay generates the numbers again, so no release may change how they are derived.</remarks>
    public ref DeterministicRandom RandomOf(in ApplyContext context)
    {
        if (_isSeeded) return ref _random;
        (_random, _isSeeded) = (DeterministicRandom.For(context.Origin, (ulong)context.Index), true);

        // The commands of a batch share an entry, so each one after the first forks its own stream.
        if (context.BatchPosition > 0) _random = DeterministicRandom.For(_random.NextUInt64(), (ulong)context.BatchPosition);
        return ref _random;
    }

    public void Schedule(in ApplyContext context, string key, TimeSpan delay, object command)
    {
        // The infinite delay is -1 ms, and is rejected only in a command that a caller sent. A timer runs 1 ms after its due time, so in a timer's
        // command, a difference of two times is often -1 ms by chance.
        if (delay == Infinite && context.Rules.RejectsInfiniteTimers && context.HasSender)
            throw new ArgumentOutOfRangeException(
                nameof(delay), "A timer cannot wait for Timeout.InfiniteTimeSpan. Call CancelTimer, or pass TimeSpan.MaxValue.");
        SetTimer(context, key, ServiceTime.After(context.Time, delay), command, isDated: false);
    }

    /// <param name="context">The context of the current command.</param>
    /// <param name="key">The key of the timer.</param>
    /// <param name="dateMs">The date at which the timer is due, in milliseconds since 1970.</param>
    /// <param name="command">The command that the timer runs.</param>
    public void ScheduleAt(in ApplyContext context, string key, long dateMs, object command) =>
        SetTimer(context, key, TimeSpan.FromMilliseconds(Math.Max(dateMs, context.DateMs)), command, isDated: true);

    public bool Cancel(in ApplyContext context, string key)
    {
        _ = ServiceFor(context);
        bool isPending = Data.Timers.Find(key) is not null;
        if (isPending || Data.FailedTimers.Has(key)) Data = Data.WithoutTimer(key) with { Digest = Chain(key, [], -1) };
        return isPending;
    }

    public void Call(in ApplyContext context, string key, object request)
    {
        CheckKey(key, "call");
        CallType type = ServiceFor(context).Messages.Find(request.GetType()) as CallType
            ?? throw new ArgumentException(
                $"The service cannot make a {request.GetType().Name}. Add it with AddCall in the constructor of a ReplicatedService.", nameof(request));
        if (Data.HasCall(key))
            throw new InvalidOperationException(
                $"A call with the key \"{key}\" is pending. Ask {nameof(ApplyContext.IsCallPending)} first, or use another key.");
        byte[] json = Write(type, request, "request", context);
        var call = new PendingCall(new CallId(key, context.Index, context.Origin), ServiceTime.Of(context), type.Name, json);
        Data = Data with { PendingCalls = Data.PendingCalls.With(call), Digest = Chain($"{type.Name}:{key}", json, -3) };
    }

    public void Emit<TEvent>(in ApplyContext context, TEvent emitted)
        where TEvent : IEvent
    {
        MessageType type = ServiceFor(context).EventTypeOf(emitted);
        byte[] json = Write(type, emitted, "event", context);
        Data = Data with { Events = Data.Events.With(type.Name, json, context), Digest = Chain(type.Name, json, -2) };
    }

    private static void CheckKey(string key, string of)
    {
        if (!ServiceCommand.IsKey(key))
            throw new ArgumentException($"The key of a {of} is 1 to {ServiceCommand.KeyBytesMax} bytes of valid Unicode.", nameof(key));
    }

    private static byte[] Write(MessageType type, object message, string what, in ApplyContext context) =>
        type.Format.WriteKept(message, what, isStrict: context.Version > 0, context.Level);

    private void SetTimer(in ApplyContext context, string key, TimeSpan due, object command, bool isDated)
    {
        CheckKey(key, "timer");
        CommandType type = ServiceFor(context).TimerTypeOf(command);
        byte[] json = Write(type, command, "command of the timer", context);
        Data = Data with
        {
            Timers = Data.Timers.With(key, due, type.Name, json, isDated),
            FailedTimers = Data.FailedTimers.Without(key),
            Digest = Chain(key, json, isDated ? -due.Ticks : due.Ticks),
        };
    }

    /// <summary>
    /// Returns the service, or throws if the engine would never fire its timers. A context that a test has constructed by hand has no feature level, and may
    /// still set a timer.
    /// </summary>
    private ServiceCore ServiceFor(in ApplyContext context) => service is not null && (service.IsAdopted || context.Level == FeatureLevel.None) ? service
        : throw new NotSupportedException(
            "Timers, calls and stored events need a ReplicatedService or a JsonStateMachine that is itself registered under a name, "
                + "and not wrapped in another state machine.");

    private ulong Chain(string name, ReadOnlySpan<byte> json, long number)
    {
        var hash = default(StateHash);
        hash.Add(Data.Digest);
        hash.Add(MemoryMarshal.AsBytes(name.AsSpan()));
        hash.Add(json);
        hash.Add((ulong)number);
        return hash.Value();
    }
}
