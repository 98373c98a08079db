using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Services;

namespace DEngine;

#pragma warning disable RS0030 // The test controls the date, and no clock is read.
/// <summary>Creates unit tests for a <see cref="ReplicatedService{TState}"/>, which run without a cluster. See docs/guides/testing.md.</summary>
/// <example>
/// <code>
/// using DEngine;
///
/// var test = ServiceTest.Of(new Counter());
/// Console.WriteLine(test.Send(new Increment(5))); // 5
/// test.Advance(TimeSpan.FromMinutes(1));          // The timer fires.
/// Console.WriteLine(test.State);                  // 0
///
/// sealed record Increment(long Amount) : ICommand&lt;long&gt;;
/// sealed record Reset;
/// sealed class Counter : ReplicatedService&lt;long&gt;
/// {
///     public Counter() : base(initial: 0)
///     {
///         AddCommand&lt;Increment, long&gt;((total, command, context) =>
///         {
///             context.Schedule("reset", TimeSpan.FromMinutes(1), new Reset());
///             return (total + command.Amount, total + command.Amount);
///         });
///         AddTimer&lt;Reset&gt;((total, reset, context) => 0);
///     }
/// }
/// </code>
/// </example>
public static class ServiceTest
{
    /// <summary>Creates a test that runs a service without a cluster or threads, on a clock that only the test advances.</summary>
    /// <typeparam name="TState">The type of the service's state.</typeparam>
    /// <param name="service">A new instance of the service. The test takes ownership of it.</param>
    /// <param name="start">The initial date and time, or null for the beginning of 2030 (UTC).</param>
    /// <returns>The test, which is used to send messages to the service and to inspect it.</returns>
    public static ServiceTest<TState> Of<TState>(ReplicatedService<TState> service, DateTimeOffset? start = null)
    {
        ArgumentNullException.ThrowIfNull(service);
        long dateMs = (start ?? new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero)).ToUnixTimeMilliseconds();
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(dateMs, nameof(start));
        return new ServiceTest<TState>(service, new TestLog(service, new ServiceTime(TimeSpan.Zero, dateMs)));
    }
}

/// <summary>
/// Runs one service in a unit test, with the same code as a real node. After each command, call result or <c>Advance</c>, the state is saved and reloaded, as
/// it would be in a restart. Exceptions from commands, timers and call results propagate to the test.
/// </summary>
/// <typeparam name="TState">The type of the service's state.</typeparam>
/// <remarks>This class is not thread-safe.</remarks>
public sealed class ServiceTest<TState>
{
    private readonly ReplicatedService<TState> _service;
    private readonly TestLog _log;

    internal ServiceTest(ReplicatedService<TState> service, TestLog log) => (_service, _log) = (service, log);

    /// <summary>Gets the current state of the service.</summary>
    public TState State => _service.State;

    /// <summary>Gets the elapsed time that the next command will see. It starts at zero.</summary>
    public TimeSpan Time => _log.Now.Elapsed;

    /// <summary>Gets the UTC date and time that the next command will see.</summary>
    public DateTimeOffset UtcNow => DateTimeOffset.FromUnixTimeMilliseconds(_log.Now.DateMs);

    /// <summary>Gets or sets the name of the user who sends subsequent commands and queries. The default is null, as when authentication is disabled.</summary>
    public string? Caller { get; set; }

    /// <summary>
    /// Gets or sets whether the state is saved and reloaded after each command, call result or <c>Advance</c>. The default is true. The cost is proportional to
    /// the size of the state, so set it to false while a test builds up a large state.
    /// </summary>
    public bool ReloadsState { get => _log.ReloadsState; set => _log.ReloadsState = value; }

    /// <summary>Gets all the <see cref="IEvent"/> objects that the service has emitted, in order.</summary>
    public IReadOnlyList<IEvent> Events => _log.Events;

    /// <summary>Gets the pending timers, in the order in which they will fire.</summary>
    public IReadOnlyList<TestTimer> Timers => [.. Core.Applied.Timers.InOrderAt(_log.Now).Select(timer =>
        new TestTimer(timer.Key, timer.IsDated ? timer.LeftAt(_log.Now) : timer.Due - Time, Read(timer.Message, timer.Json)))];

    /// <summary>Gets the pending external calls, oldest first.</summary>
    public IReadOnlyList<TestCall> Calls =>
        [.. Core.Applied.PendingCalls.All.OrderBy(static call => call.Id.Index).Select(call => new TestCall(call.Id.Key, Read(call.Message, call.Json)))];

    private TestLog Log => _log.Machine == _service ? _log
        : throw new InvalidOperationException("This test can no longer be used, because Release was called on it. Use the test that Release returned.");

    private ServiceCore Core => Log.Core;

    /// <summary>Applies a command at the current time of the test clock, and returns its reply.</summary>
    /// <param name="command">The command. Both the command and its reply are serialized to JSON and back.</param>
    /// <param name="idempotencyKey">An optional idempotency key. A retry with the same key returns the original reply.</param>
    /// <exception cref="ArgumentException">The service has no such command, or the idempotency key was already used for a different command.</exception>
    public TReply Send<TReply>(ICommand<TReply> command, string? idempotencyKey = null)
    {
        ArgumentNullException.ThrowIfNull(command);
        if (idempotencyKey is not null && !ServiceCommand.IsKey(idempotencyKey))
            throw new ArgumentException($"An idempotency key must be 1 to {ServiceCommand.KeyBytesMax} bytes of valid Unicode.", nameof(idempotencyKey));
        MessageType type = TypeOf(command, MessageRole.Command);
        ServiceReply reply =
            Log.Apply(new ServiceCommand.Call(type.Name, idempotencyKey ?? "", type.Format.Write(command, "command"), IsRemote: false), Caller);
        return reply.Status == ServiceStatus.Ok ? (TReply)type.ReplyFormat!.Read(reply.Body.Span)!
            : throw new ArgumentException("This idempotency key was already used for a different command.", nameof(idempotencyKey));
    }

    /// <summary>Runs a query at the current time of the test clock, and returns its result.</summary>
    /// <param name="query">The query. Both the query and its result are serialized to JSON and back.</param>
    /// <exception cref="ArgumentException">The service has no such query.</exception>
    public TResult Query<TResult>(IQuery<TResult> query)
    {
        ArgumentNullException.ThrowIfNull(query);
        var type = (QueryType)TypeOf(query, MessageRole.Query);
        object asked = type.Format.ReadPlain(type.Format.Write(query, "query", isStrict: false))!;
        return (TResult)type.ReplyFormat!.ReadPlain(
            type.ReplyFormat.WritePlain(type.Run(asked, new QueryContext { Caller = Caller, Time = Time, UtcNow = UtcNow })))!;
    }

    /// <summary>Advances the test clock. Timers fire and external calls time out along the way, each at its own due time.</summary>
    /// <param name="time">The amount of time to advance by. It must be zero or more, in whole milliseconds.</param>
    /// <remarks>
    /// As in a cluster, a timer or a timeout fires 1 ms after its delay has elapsed, so the clock can end up 1 ms later than requested. The next advance
    /// compensates for this.
    /// </remarks>
    public void Advance(TimeSpan time) => Log.Advance(time, withTimers: true);

    /// <summary>Advances the test clock to a date and time. Timers fire and external calls time out along the way, each at its own due time.</summary>
    /// <param name="date">The date and time to advance to. The clock cannot move backward.</param>
    public void AdvanceTo(DateTimeOffset date) => Advance(TimeSpan.FromMilliseconds(date.ToUnixTimeMilliseconds() - _log.TargetTime.DateMs));

    /// <summary>
    /// Advances the test clock without firing timers, to simulate timers that are late, as they can be in a cluster. Use it to test a command that arrives at
    /// or after a deadline, but before the timer has fired.
    /// </summary>
    /// <param name="time">The amount of time to advance by. It must be zero or more, in whole milliseconds.</param>
    public void AdvanceWithoutTimers(TimeSpan time) => Log.Advance(time, withTimers: false);

    /// <summary>
    /// Simulates an outage of the whole cluster: the date (<see cref="UtcNow"/>) advances, but the elapsed cluster time (<see cref="Time"/>) does not. Timers
    /// whose date has been reached fire at the next call to <see cref="Advance"/>. The outage counts toward the timeouts of pending external calls, which get
    /// their grace period, as after any leader change.
    /// </summary>
    /// <param name="time">The duration of the outage. It must be zero or more, in whole milliseconds.</param>
    public void Outage(TimeSpan time) => Log.MoveDate(time);

    /// <summary>Completes a pending external call with a response.</summary>
    /// <param name="key">The key of the pending call.</param>
    /// <param name="answer">The response that the service receives.</param>
    /// <exception cref="ArgumentException">No call with this key is pending, or the call expects a different type of response.</exception>
    public void Answer(string key, object? answer)
    {
        PendingCall call = CallOf(key);
        var type = (CallType)RegisteredTypeOf(call.Message);
        Type wanted = type.ReplyFormat!.Type;
        bool fits = answer is null ? !wanted.IsValueType || Nullable.GetUnderlyingType(wanted) is not null : wanted.IsInstanceOfType(answer);
        _ = Log.Apply(fits ? type.EndWithResponse(call, answer)
            : throw new ArgumentException($"The response to a {call.Message} call must be of type {wanted.Name}.", nameof(answer)));
    }

    /// <summary>
    /// Completes a pending external call with a permanent failure, as if its <c>ICallHandler</c> had thrown a <see cref="CallFailedException"/>.
    /// </summary>
    /// <param name="key">The key of the pending call.</param>
    /// <param name="error">The error message. The service receives its first 1,000 characters.</param>
    /// <exception cref="ArgumentException">No call with this key is pending.</exception>
    public void Fail(string key, string error)
    {
        ArgumentNullException.ThrowIfNull(error);
        _ = Log.Apply(CallType.Failed(CallOf(key), error));
    }

    /// <summary>Completes a pending external call with an unknown outcome, as when an operator gives up on the call.</summary>
    /// <param name="key">The key of the pending call.</param>
    /// <exception cref="ArgumentException">No call with this key is pending.</exception>
    public void GiveUp(string key) => _ = Log.Apply(CallOf(key).EndAs(CallOutcome.Unknown));

    /// <summary>
    /// Simulates deploying new code for the service: the new instance loads the saved state, including its timers and external calls. Even if the new code
    /// declares a higher version number, commands see the old number in <c>ApplyContext.Version</c> until you call <see cref="RaiseVersion"/>.
    /// </summary>
    /// <param name="service">A new instance of the new release of the service.</param>
    /// <returns>The test to use from now on, instead of this one.</returns>
    /// <exception cref="InvalidOperationException">The service would halt on a node that runs the new release.</exception>
    public ServiceTest<TNewState> Release<TNewState>(ReplicatedService<TNewState> service)
    {
        ArgumentNullException.ThrowIfNull(service);
        Log.Replace(service);
        return new ServiceTest<TNewState>(service, _log) { Caller = Caller };
    }

    /// <summary>
    /// Sets <c>ApplyContext.Version</c> to the version number that the service's constructor declares, and runs the service's <c>OnVersionRaised</c> migration.
    /// Does nothing if the two numbers are already equal.
    /// </summary>
    public void RaiseVersion() => Log.RaiseVersion();

    private MessageType RegisteredTypeOf(string message) =>
        Core.Messages.Find(message) ?? throw new InvalidDataException(
            $"The saved state contains a message of type {message}, which this release of the service does not register. "
            + "A node with this release could not process that message.");

    private object Read(string message, byte[] json) => RegisteredTypeOf(message).Format.Read(json)!;

    private MessageType TypeOf(object message, MessageRole role) => Core.Messages.Find(message.GetType()) is { } type && type.Role == role ? type
        : throw new ArgumentException(Core.Messages.DescribeUnknown(message.GetType().Name, isRemote: false), nameof(message));

    private PendingCall CallOf(string key) =>
        Core.Applied.PendingCalls.Find(key ?? throw new ArgumentNullException(nameof(key))) ?? throw new ArgumentException(
        $"No call with the key \"{key}\" is pending. "
        + $"Pending calls (up to 10): [{string.Join(", ", Core.Applied.PendingCalls.All.Take(10).Select(static call => call.Id.Key))}].", nameof(key));
}

/// <summary>A pending timer in a <see cref="ServiceTest{TState}"/>.</summary>
/// <param name="Key">The key that identifies the timer when it is replaced or canceled.</param>
/// <param name="TimeLeft">The time until the timer's delay elapses or its date is reached. It is negative if the timer is overdue.</param>
/// <param name="Command">The command that is applied when the timer fires.</param>
public sealed record TestTimer(string Key, TimeSpan TimeLeft, object Command);

/// <summary>A pending external call in a <see cref="ServiceTest{TState}"/>.</summary>
/// <param name="Key">The idempotency key that the service specified when it made the external call.</param>
/// <param name="Request">The request that the service sends to the external system.</param>
public sealed record TestCall(string Key, object Request);
#pragma warning restore RS0030
