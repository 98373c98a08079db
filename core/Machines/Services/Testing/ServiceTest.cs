using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Services;

namespace DEngine;

#pragma warning disable RS0030 // The date is the test's own, and no clock is read.
/// <summary>Begins a unit test of a service. See docs/guides/testing-services.md.</summary>
public static class ServiceTest
{
    /// <summary>Runs a service without a cluster or a thread, on a clock that only the test moves.</summary>
    /// <param name="service">New. It belongs to the test from now on.</param>
    /// <param name="start">The first date; null: the start of the year 2030, UTC.</param>
    public static ServiceTest<TState> Of<TState>(ReplicatedService<TState> service, DateTimeOffset? start = null)
    {
        ArgumentNullException.ThrowIfNull(service);
        long dateMs = (start ?? new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero)).ToUnixTimeMilliseconds();
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(dateMs, nameof(start));
        return new ServiceTest<TState>(service, new TestLog(service, new ServiceTime(TimeSpan.Zero, dateMs)));
    }
}

/// <summary>
/// One service in a unit test. It runs the code that a node runs, and after each step saves the state and reads it back, as a restart would. What a command, a
/// timer or a result throws is thrown to the test. One thread at a time.
/// </summary>
/// <typeparam name="TState">Of the service.</typeparam>
public sealed class ServiceTest<TState>
{
    private readonly ReplicatedService<TState> _service;
    private readonly TestLog _log;

    internal ServiceTest(ReplicatedService<TState> service, TestLog log) => (_service, _log) = (service, log);

    /// <summary>As of the last step.</summary>
    public TState State => _service.State;

    /// <summary>The elapsed time that the next command is told. It begins at zero.</summary>
    public TimeSpan Time => _log.Now.Elapsed;

    /// <summary>The date that the next command is told.</summary>
    public DateTimeOffset UtcNow => DateTimeOffset.FromUnixTimeMilliseconds(_log.Now.DateMs);

    /// <summary>The user who sends the next commands and queries; null: none, as without logins.</summary>
    public string? Caller { get; set; }

    /// <summary>Default true. Saving costs as much as the state is large, so turn it off while a test builds a large state.</summary>
    public bool ReloadsState { get => _log.ReloadsState; set => _log.ReloadsState = value; }

    /// <summary>All that the service has emitted, in order.</summary>
    public IReadOnlyList<IEvent> Events => _log.Events;

    /// <summary>The pending timers, in the order in which they fire.</summary>
    public IReadOnlyList<TestTimer> Timers => [.. Core.Applied.Timers.InOrderAt(_log.Now).Select(timer =>
        new TestTimer(timer.Key, timer.IsDated ? timer.LeftAt(_log.Now) : timer.Due - Time, Read(timer.Message, timer.Json)))];

    /// <summary>The pending calls, the oldest first.</summary>
    public IReadOnlyList<TestCall> Calls =>
        [.. Core.Applied.PendingCalls.All.OrderBy(static call => call.Id.Index).Select(call => new TestCall(call.Id.Key, Read(call.Message, call.Json)))];

    private TestLog Log => _log.Machine == _service ? _log : throw new InvalidOperationException("Other code has been released. Go on with the test that Release has returned.");

    private ServiceCore Core => Log.Core;

    /// <summary>Applies a command at the present time.</summary>
    /// <param name="command">It goes through its JSON, and so does its reply.</param>
    /// <param name="idempotencyKey">A repeat with this key gets the first reply; null: none.</param>
    /// <exception cref="ArgumentException">The service has no such command, or the key was used for another one.</exception>
    public TReply Send<TReply>(ICommand<TReply> command, string? idempotencyKey = null)
    {
        ArgumentNullException.ThrowIfNull(command);
        if (idempotencyKey is not null && !ServiceCommand.IsKey(idempotencyKey))
            throw new ArgumentException($"An idempotency key is 1 to {ServiceCommand.KeyBytesMax} bytes of valid Unicode.", nameof(idempotencyKey));
        MessageType type = TypeOf(command, MessageRole.Command);
        ServiceReply reply = Log.Apply(new ServiceCommand.Call(type.Name, idempotencyKey ?? "", type.Format.Write(command, "command"), IsRemote: false), Caller);
        return reply.Status == ServiceStatus.Ok ? (TReply)type.Answer!.Read(reply.Body.Span)!
            : throw new ArgumentException("Another command has been applied with this idempotency key.", nameof(idempotencyKey));
    }

    /// <summary>Answers a query at the present time.</summary>
    /// <exception cref="ArgumentException">The service has no such query.</exception>
    public TResult Query<TResult>(IQuery<TResult> query)
    {
        ArgumentNullException.ThrowIfNull(query);
        var type = (QueryType)TypeOf(query, MessageRole.Query);
        object asked = type.Format.ReadPlain(type.Format.Write(query, "query", isStrict: false))!;
        return (TResult)type.Answer!.ReadPlain(type.Answer.WritePlain(type.Run(asked, new QueryContext { Caller = Caller, Time = Time, UtcNow = UtcNow })))!;
    }

    /// <summary>
    /// Moves the clock on. Timers fire and calls are given up on the way, each at its own time. A cluster does that 1 ms after a delay has ended, so the clock may
    /// stand 1 ms further afterwards. The next call makes up for it.
    /// </summary>
    /// <param name="time">Zero or more, in whole milliseconds.</param>
    public void Advance(TimeSpan time) => Log.Advance(time, withTimers: true);

    /// <summary>The same up to a date.</summary>
    public void AdvanceTo(DateTimeOffset date) => Advance(TimeSpan.FromMilliseconds(date.ToUnixTimeMilliseconds() - _log.Aim.DateMs));

    /// <summary>Moves the clock on while timers are late, as they may be in a cluster. A command can so come at or after a deadline, and before its timer.</summary>
    /// <param name="time">Zero or more, in whole milliseconds.</param>
    public void AdvanceWithoutTimers(TimeSpan time) => Log.Advance(time, withTimers: false);

    /// <summary>The whole cluster is away for a while: the date moves on, and the elapsed time does not. Timers whose date has come fire at the next <see cref="Advance"/>.</summary>
    /// <param name="time">Zero or more, in whole milliseconds.</param>
    public void Outage(TimeSpan time) => Log.MoveDate(time);

    /// <summary>Ends a pending call with an answer.</summary>
    /// <exception cref="ArgumentException">No call with this key is pending, or it takes another type of answer.</exception>
    public void Answer(string key, object? answer)
    {
        PendingCall call = CallOf(key);
        var type = (CallType)Added(call.Message);
        Type wanted = type.Answer!.Type;
        bool fits = answer is null ? !wanted.IsValueType || Nullable.GetUnderlyingType(wanted) is not null : wanted.IsInstanceOfType(answer);
        _ = Log.Apply(fits ? type.Answered(call, answer) : throw new ArgumentException($"The answer to a {call.Message} is a {wanted.Name}.", nameof(answer)));
    }

    /// <summary>Ends a pending call as failed for good.</summary>
    /// <exception cref="ArgumentException">No call with this key is pending.</exception>
    public void Fail(string key, string error)
    {
        ArgumentNullException.ThrowIfNull(error);
        _ = Log.Apply(CallType.Failed(CallOf(key), error));
    }

    /// <summary>Ends a pending call as unknown, as an operator can.</summary>
    /// <exception cref="ArgumentException">No call with this key is pending.</exception>
    public void GiveUp(string key) => _ = Log.Apply(CallOf(key).EndAs(CallOutcome.Unknown));

    /// <summary>Goes on with other code, which reads the saved state with its timers and calls. The version stays until <see cref="RaiseVersion"/>, as in a rollout.</summary>
    /// <param name="service">New.</param>
    /// <returns>Takes the place of this test.</returns>
    /// <exception cref="InvalidOperationException">A node with that code would halt.</exception>
    public ServiceTest<TNewState> Release<TNewState>(ReplicatedService<TNewState> service)
    {
        ArgumentNullException.ThrowIfNull(service);
        Log.Replace(service);
        return new ServiceTest<TNewState>(service, _log) { Caller = Caller };
    }

    /// <summary>Raises the version to that of the code, which runs its <c>OnVersionRaised</c>. It does nothing if that is the version already.</summary>
    public void RaiseVersion() => Log.RaiseVersion();

    private MessageType Added(string message) =>
        Core.Messages.Find(message) ?? throw new InvalidDataException($"The state has a {message}, which this code has not added. A node could not run it.");

    private object Read(string message, byte[] json) => Added(message).Format.Read(json)!;

    private MessageType TypeOf(object message, MessageRole role) => Core.Messages.Find(message.GetType()) is { } type && type.Role == role ? type
        : throw new ArgumentException(Core.Messages.DescribeUnknown(message.GetType().Name, isRemote: false), nameof(message));

    private PendingCall CallOf(string key) => Core.Applied.PendingCalls.Find(key ?? throw new ArgumentNullException(nameof(key))) ?? throw new ArgumentException(
        $"No call with the key \"{key}\" is pending. These are: [{string.Join(", ", Core.Applied.PendingCalls.All.Take(10).Select(static call => call.Id.Key))}].", nameof(key));
}

/// <summary>A pending timer in a <see cref="ServiceTest{TState}"/>.</summary>
/// <param name="Key">By which it is replaced or cancelled.</param>
/// <param name="TimeLeft">Until its delay ends or its date comes. Negative if it is late.</param>
/// <param name="Command">What it applies.</param>
public sealed record TestTimer(string Key, TimeSpan TimeLeft, object Command);

/// <summary>A pending call in a <see cref="ServiceTest{TState}"/>.</summary>
/// <param name="Key">The service's.</param>
/// <param name="Request">What it asks.</param>
public sealed record TestCall(string Key, object Request);
#pragma warning restore RS0030
