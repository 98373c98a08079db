using System.Runtime.InteropServices;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// What one command has drawn, scheduled and emitted through its <see cref="ApplyContext"/>. The state machine takes <see cref="Data"/> over only if the command
/// returns, so a command that throws schedules and emits nothing. One instance serves command after command, on the loop.
/// </summary>
/// <param name="service">Null: the state machine is the application's own <see cref="IStateMachine"/>, which has no timers and no stored events.</param>
internal sealed class CommandScope(ServiceCore? service)
{
    private DeterministicRandom _random;
    private bool _isSeeded;

    public ServiceData Data { get; private set; } = ServiceData.Blank;

    public CommandScope Begin(ServiceData data)
    {
        (Data, _isSeeded) = (data, false);
        return this;
    }

    /// <summary>The stream depends on the entry and on the cluster's history, so neither another cluster nor a restored one repeats it.</summary>
    /// <remarks>A replay draws again, so no release may change this.</remarks>
    public ref DeterministicRandom RandomOf(in ApplyContext context)
    {
        if (_isSeeded) return ref _random;
        (_random, _isSeeded) = (DeterministicRandom.For(context.Origin, (ulong)context.Index), true);
        return ref _random;
    }

    public void Schedule(in ApplyContext context, string key, TimeSpan delay, object command)
    {
        CheckKey(key);
        CommandType type = ServiceFor(context).TimerTypeOf(command);
        byte[] json = Write(type, command, "command of the timer", context);
        TimeSpan due = delay > TimeSpan.MaxValue - context.Time ? TimeSpan.MaxValue : delay > TimeSpan.Zero ? context.Time + delay : context.Time;
        Data = Data with { Timers = Data.Timers.With(key, due, type.Name, json), Digest = Chain(key, json, due.Ticks) };
    }

    public bool Cancel(in ApplyContext context, string key)
    {
        _ = ServiceFor(context);
        if (Data.Timers.Find(key) is not { } timer) return false;
        Data = Data with { Timers = Data.Timers.Without(timer), Digest = Chain(key, [], -1) };
        return true;
    }

    public void Emit<TEvent>(in ApplyContext context, TEvent emitted)
        where TEvent : IEvent
    {
        MessageType type = ServiceFor(context).EventTypeOf(emitted);
        byte[] json = Write(type, emitted, "event", context);
        Data = Data with { Events = Data.Events.With(type.Name, json, context), Digest = Chain(type.Name, json, -2) };
    }

    private static void CheckKey(string key)
    {
        if (!ServiceCommand.IsKey(key)) throw new ArgumentException($"The key of a timer is 1 to {ServiceCommand.KeyBytesMax} bytes of valid Unicode.", nameof(key));
    }

    private static byte[] Write(MessageType type, object message, string what, in ApplyContext context) =>
        type.Format.Write(message, what, isStrict: context.Version > 0) is var json && json.Length <= StoredEvent.JsonBytesMax ? json
        : throw new NotSupportedException($"The {what} has {json.Length} bytes as JSON; at most {StoredEvent.JsonBytesMax} are allowed.");

    /// <summary>A timer that nothing would fire is refused. A context that a test has made by hand has no level, and may set one.</summary>
    private ServiceCore ServiceFor(in ApplyContext context) => service is not null && (service.IsAdopted || context.Level == FeatureLevel.None) ? service
        : throw new NotSupportedException(
            "Timers and stored events need a ReplicatedService or a JsonStateMachine that is itself registered under a name, and not wrapped in another state machine.");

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
