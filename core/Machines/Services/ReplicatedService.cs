using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Json;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Services;

namespace DEngine;

/// <summary>
/// The base class for a replicated service, which consists of an immutable state and one handler for each command and query. Register the handlers in the
/// constructor. A command handler runs on every node, and again after a restart, so it must depend only on its arguments.
/// </summary>
/// <typeparam name="TState">
/// The type of the state. At every level of nesting, it must consist of immutable records, ordered immutable collections and plain values.
/// </typeparam>
/// <remarks>See docs/guides/services.md.</remarks>
/// <example>
/// <code>
/// using DEngine;
///
/// var builder = Host.CreateApplicationBuilder(args);
/// builder.Services.AddDEngine(options => options.Cluster = new()
/// {
///     NodeId = 1, ListenAddress = "127.0.0.1:9081", InitialCluster = [new() { Id = 1, Address = "127.0.0.1:9081" }],
/// });
/// builder.Services.AddDEngineService&lt;Counter&gt;("counter");
/// using var host = builder.Build();
/// await host.StartAsync();
/// Console.WriteLine(await host.Services.GetRequiredKeyedService&lt;IServiceClient&gt;("counter").SendAsync(new Increment(5)));
/// await host.StopAsync();
///
/// sealed record Increment(long Amount) : ICommand&lt;long&gt;;
/// sealed class Counter : ReplicatedService&lt;long&gt;
/// {
///     public Counter() : base(initial: 0) =>
///         AddCommand&lt;Increment, long&gt;((total, command, context) => (total + command.Amount, total + command.Amount));
/// }
/// </code>
/// </example>
[SuppressMessage("Design", "CA1033", Justification = "Only the engine calls the members of a state machine, and a service has no reason to see them.")]
public abstract class ReplicatedService<TState> : IVersionedStateMachine, IDescribedStateMachine, IServiceHolder
{
    private readonly ServiceState<TState> _service;
    private readonly int _version;
    private Vocabulary? _commands;

    /// <summary>Initializes a service with its initial state and the version of its code.</summary>
    /// <param name="initial">The state before the first command. It must be the same on every node.</param>
    /// <param name="version">The version of this code, starting at 1. See docs/guides/releases.md.</param>
    /// <param name="json">The options for serializing the state and messages, such as those of a source-generated context, or null to use reflection.</param>
    /// <exception cref="NotSupportedException">Part of the state is mutable, or would be missing from a snapshot.</exception>
    protected ReplicatedService(TState initial, int version = 1, JsonSerializerOptions? json = null)
        : this(initial, version, json, new JsonRules(new JsonWarnings(), IsStrict: true))
    {
    }

    /// <summary>Lets the simulator choose the JSON rules, so that it can run a service as Native AOT would.</summary>
    private protected ReplicatedService(TState initial, int version, JsonSerializerOptions? json, JsonRules rules)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(version, 1);
        _version = version;
        _service = new ServiceState<TState>(initial, json, rules);
    }

    /// <summary>
    /// Gets the latest state that is visible to readers on this node, which can lag behind the cluster's state. This property is thread-safe.
    /// </summary>
    public TState State => _service.State;

    /// <summary>The size of one snapshot piece, which must be the same on every node. The simulator reduces it.</summary>
    internal int PieceBytes { get; init; } = 64 << 10;

    int IVersionedStateMachine.Version => _version;

    ulong IStateMachine.StateDigest => _service.Applied.Digest;

    ServiceCore IServiceHolder.Service => _service;

    uint IDescribedStateMachine.Shape => _service.Shape;

    StoredTypes IDescribedStateMachine.Types => _service.Format.Rules.Types;

    Vocabulary IDescribedStateMachine.Commands => _commands ??= new Vocabulary(
        _service.Messages.All.OfType<CommandType>().Select(static type => (type.Name, type.Format.Contract))
            .Concat(_service.Messages.All.OfType<CallType>().Select(static type => (CallType.ResponseNameOf(type.Name), type.ReplyFormat!.Contract))));

    /// <summary>Rejects raw bytes, because a service's command must be proposed with a message name.</summary>
    bool IStateMachine.CanApply(ReadOnlySpan<byte> command) => false;

    void IStateMachine.Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply) =>
        _service.Apply(context, command.ToArray(), reply);

    void IStateMachine.Publish(long appliedIndex) => _service.Publish();

    IStateCapture IStateMachine.Capture() => _service.Capture(PieceBytes, FeatureLevel.Fourth);

    IStateRestore IStateMachine.BeginRestore() => _service.BeginRestore();

    void IStateMachine.Restore(IStateRestore restore, long appliedIndex) => _service.Restore(restore);

    ulong IStateMachine.ComputeDigest() => _service.ComputeDigest();

    void IVersionedStateMachine.OnVersionRaised(int previousVersion, in ApplyContext context) =>
        _service.OnVersionRaised(previousVersion, context, OnVersionRaised);

    MemberDefaults IDescribedStateMachine.FindDefaults() => new(_service.Format.First, _service);

    EarlierShape? IDescribedStateMachine.ShapeWithout(IReadOnlySet<(Type Owner, string Name)> added) => _service.ShapeWithout(added);

    IStateCapture IDescribedStateMachine.CaptureAs(StateLayout layout) => _service.Capture(PieceBytes, FeatureLevel.Fourth, layout);

    /// <summary>
    /// Registers the handler for a command. If the handler throws, the command changes no state, schedules no timers and emits no events, and the caller gets
    /// an error.
    /// </summary>
    /// <typeparam name="TCommand">The type of the command.</typeparam>
    /// <typeparam name="TReply">The type of the reply.</typeparam>
    /// <param name="handler">Returns the next state and the reply. The reply must be smaller than 32 KiB as JSON.</param>
    /// <returns>A registration that can be used to configure the command, for example to expose it to other processes.</returns>
    protected CommandRegistration AddCommand<TCommand, TReply>(Func<TState, TCommand, ApplyContext, (TState State, TReply Reply)> handler)
        where TCommand : ICommand<TReply>
    {
        ArgumentNullException.ThrowIfNull(handler);
        MessageFormat<TReply> replies = _service.FormatOf<TReply>(JsonStrictness.Loose);
        return new CommandRegistration(Add<TCommand>(replies, (state, command, context) =>
        {
            (TState next, TReply reply) = handler(state, command, context);
            byte[] json = replies.Stored.WriteStored(reply, "reply", context.Level, isStrict: true);
            return json.Length + ServiceReply.HeaderSize <= NamedStateMachine.ReplyBytesMax ? (next, json) : throw new NotSupportedException(
                $"The reply has {json.Length} bytes as JSON, and must have less than {NamedStateMachine.ReplyBytesMax}. "
                    + "Reply with less, and read the rest by a query.");
        }));
    }

    /// <summary>
    /// Registers the handler for a command that only a timer can run, and that no caller can send. If the handler throws, the timer is marked as failed and is
    /// not deleted, so that an operator can run its command again.
    /// </summary>
    /// <typeparam name="TCommand">The type of the timer's command.</typeparam>
    /// <param name="handler">Returns the next state.</param>
    protected void AddTimer<TCommand>(Func<TState, TCommand, ApplyContext, TState> handler)
        where TCommand : notnull
    {
        ArgumentNullException.ThrowIfNull(handler);
        _ = Add<TCommand>(replies: null, (state, command, context) => (handler(state, command, context), []));
    }

    /// <summary>
    /// Registers a type of external call (a request to another system) and the handler for its result. Commands make such calls with
    /// <see cref="ApplyContext.Call"/>. See docs/guides/calls.md.
    /// </summary>
    /// <typeparam name="TRequest">The type of the request.</typeparam>
    /// <typeparam name="TAnswer">The type of the response.</typeparam>
    /// <param name="onResult">
    /// Receives the request and its result, once for each call, and returns the next state. If it throws, the result is kept so that an operator can retry it.
    /// </param>
    /// <returns>A registration that can be used to set a timeout for calls of this type.</returns>
    protected CallRegistration AddCall<TRequest, TAnswer>(Func<TState, TRequest, CallResult<TAnswer>, ApplyContext, TState> onResult)
        where TRequest : ICall<TAnswer>
    {
        ArgumentNullException.ThrowIfNull(onResult);
        CheckIsNew();
        MessageFormat<TRequest> requests = _service.FormatOf<TRequest>(JsonStrictness.Message);
        MessageFormat<TAnswer> responseFormat = _service.FormatOf<TAnswer>(JsonStrictness.Message);
        return new CallRegistration(_service.Messages.Add(new CallType(NamePrefix.OfMessage(typeof(TRequest)), requests, responseFormat, Run)));

        CommandOutcome Run(KeptCommand ended, in ApplyContext context)
        {
            TRequest request = requests.Stored.Read(ended.Json, "The request of a call");
            var result = new CallResult<TAnswer>(
                ended.Key, ended.Outcome!.Value,
                ended.Outcome == CallOutcome.Answered ? responseFormat.Stored.Read(ended.Body.Span, "The answer to a call") : default!,
                ended.Outcome == CallOutcome.Failed ? Encoding.UTF8.GetString(ended.Body.Span) : null);
            return _service.Run(context, request, (state, request, context) => (onResult(state, request, result, context), []));
        }
    }

    /// <summary>Registers the handler for a query. The handler runs on a single node, outside the event loop, and writes nothing to the log.</summary>
    /// <typeparam name="TQuery">The type of the query.</typeparam>
    /// <typeparam name="TResult">The type of the result.</typeparam>
    /// <param name="handler">Computes the result from the state and the query.</param>
    /// <returns>A registration that can be used to expose the query to other processes.</returns>
    protected MessageRegistration AddQuery<TQuery, TResult>(Func<TState, TQuery, TResult> handler)
        where TQuery : IQuery<TResult>
    {
        ArgumentNullException.ThrowIfNull(handler);
        return AddQuery<TQuery, TResult>((state, query, _) => handler(state, query));
    }

    /// <summary>
    /// Registers the handler for a query that needs the identity of the caller or the current time. The handler runs on a single node, outside the event loop,
    /// and writes nothing to the log.
    /// </summary>
    /// <typeparam name="TQuery">The type of the query.</typeparam>
    /// <typeparam name="TResult">The type of the result.</typeparam>
    /// <param name="handler">Computes the result from the state, the query and the <see cref="QueryContext"/>.</param>
    /// <returns>A registration that can be used to expose the query to other processes.</returns>
    [OverloadResolutionPriority(-1)]
    protected MessageRegistration AddQuery<TQuery, TResult>(Func<TState, TQuery, QueryContext, TResult> handler)
        where TQuery : IQuery<TResult>
    {
        ArgumentNullException.ThrowIfNull(handler);
        CheckIsNew();
        return new MessageRegistration(_service.Messages.Add(new QueryType(
            NamePrefix.OfMessage(typeof(TQuery)), _service.FormatOf<TQuery>(JsonStrictness.Message), _service.FormatOf<TResult>(JsonStrictness.Loose),
            (query, context) => _service.Query((TQuery)query, context, handler))));
    }

    /// <summary>
    /// Registers a type of event, so that you can let other processes read it by calling <c>Expose</c> on the result. Code in a node's own process receives all
    /// events, registered or not.
    /// </summary>
    /// <typeparam name="TEvent">The type of the event.</typeparam>
    /// <returns>A registration that can be used to expose the event to other processes.</returns>
    protected MessageRegistration AddEvent<TEvent>()
        where TEvent : IEvent
    {
        CheckIsNew();
        return new MessageRegistration(_service.AddEvent<TEvent>());
    }

    /// <inheritdoc cref="JsonStateMachine{TState, TCommand, TReply}.OnVersionRaised"/>
    protected virtual TState OnVersionRaised(TState state, int previousVersion, ApplyContext context) => state;

    private CommandType Add<TCommand>(MessageFormat? replies, Func<TState, TCommand, ApplyContext, (TState, byte[])> handler)
    {
        CheckIsNew();
        MessageFormat<TCommand> format = _service.FormatOf<TCommand>(JsonStrictness.Message);
        return _service.Messages.Add(new CommandType(NamePrefix.OfMessage(typeof(TCommand)), format, replies,
            (ReadOnlySpan<byte> json, in ApplyContext context) =>
                _service.Run(context, format.Stored.Read(json, "A command in the log", context.Level), handler)));
    }

    private void CheckIsNew()
    {
        if (_commands is not null) throw new InvalidOperationException("The service is in use already. Add its messages in its constructor.");
    }
}
