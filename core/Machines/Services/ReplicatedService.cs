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
/// A replicated service: an immutable state, and one handler for each command and query. Add the handlers in the constructor. A command's handler runs on every
/// node, and again after a restart, so it must depend on its arguments alone. See docs/guides/services.md.
/// </summary>
/// <typeparam name="TState">Records, immutable collections and plain values, all the way down.</typeparam>
[SuppressMessage("Design", "CA1033", Justification = "Only the engine calls the members of a state machine, and a service has no reason to see them.")]
public abstract class ReplicatedService<TState> : IVersionedStateMachine, IDescribedStateMachine, IServiceHolder
{
    private readonly ServiceState<TState> _service;
    private readonly int _version;
    private Vocabulary? _commands;

    /// <param name="initial">The state before the first command; the same on every node.</param>
    /// <param name="version">Of this code, from 1. See docs/guides/releases.md.</param>
    /// <param name="json">How state and messages are written, such as the options of a source-generated context; null: by reflection.</param>
    /// <exception cref="NotSupportedException">A part of the state can be changed in place, or would be missing from a snapshot.</exception>
    protected ReplicatedService(TState initial, int version = 1, JsonSerializerOptions? json = null)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(version, 1);
        _version = version;
        _service = new ServiceState<TState>(initial, json, new JsonRules(new JsonWarnings(), IsStrict: true));
    }

    /// <summary>The newest published state of this node, which may be behind the cluster's. Any thread.</summary>
    public TState State => _service.State;

    /// <summary>Of its snapshots; the same on every node. The simulator makes it small.</summary>
    internal int PieceBytes { get; init; } = 64 << 10;

    int IVersionedStateMachine.Version => _version;

    ulong IStateMachine.StateDigest => _service.Applied.Digest;

    ServiceCore IServiceHolder.Service => _service;

    uint IDescribedStateMachine.Shape => _service.Shape;

    Vocabulary IDescribedStateMachine.Commands => _commands ??= new Vocabulary(
        _service.Messages.All.OfType<CommandType>().Select(static type => (type.Name, type.Format.Contract))
            .Concat(_service.Messages.All.OfType<CallType>().Select(static type => (CallType.AnswerNameOf(type.Name), type.Answer!.Contract))));

    /// <summary>Bytes that are proposed without a name of a message are refused.</summary>
    bool IStateMachine.CanApply(ReadOnlySpan<byte> command) => false;

    void IStateMachine.Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply) => _service.Apply(context, command.ToArray(), reply);

    void IStateMachine.Publish(long appliedIndex) => _service.Publish();

    IStateCapture IStateMachine.Capture() => _service.Capture(PieceBytes, FeatureLevel.Fourth);

    IStateRestore IStateMachine.BeginRestore() => _service.BeginRestore();

    void IStateMachine.Restore(IStateRestore restore, long appliedIndex) => _service.Restore(restore);

    ulong IStateMachine.ComputeDigest() => _service.ComputeDigest();

    void IVersionedStateMachine.OnVersionRaised(int previousVersion, in ApplyContext context) => _service.OnVersionRaised(previousVersion, context, OnVersionRaised);

    MemberDefaults IDescribedStateMachine.FindDefaults() => new(_service.Format.First, _service);

    /// <summary>Adds a command. If its handler throws, the command changes, schedules and emits nothing, and its caller gets an error.</summary>
    /// <param name="handler">Gives the next state and the reply, which has less than 32 KiB as JSON.</param>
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
                $"The reply has {json.Length} bytes as JSON, and must have less than {NamedStateMachine.ReplyBytesMax}. Reply with less, and read the rest by a query.");
        }));
    }

    /// <summary>Adds a command that only a timer can run. No caller can send it. If its handler throws, the timer is kept for an operator to retry.</summary>
    /// <param name="handler">Gives the next state.</param>
    protected void AddTimer<TCommand>(Func<TState, TCommand, ApplyContext, TState> handler)
        where TCommand : notnull
    {
        ArgumentNullException.ThrowIfNull(handler);
        _ = Add<TCommand>(replies: null, (state, command, context) => (handler(state, command, context), []));
    }

    /// <summary>Adds a type of call to the outside world, which commands make with <see cref="ApplyContext.Call"/>. See docs/guides/calls.md.</summary>
    /// <param name="onResult">Gets the request and how it has ended, once, and gives the next state. If it throws, the result is kept for an operator to retry.</param>
    protected CallRegistration AddCall<TRequest, TAnswer>(Func<TState, TRequest, CallResult<TAnswer>, ApplyContext, TState> onResult)
        where TRequest : ICall<TAnswer>
    {
        ArgumentNullException.ThrowIfNull(onResult);
        CheckIsNew();
        MessageFormat<TRequest> requests = _service.FormatOf<TRequest>(JsonStrictness.Message);
        MessageFormat<TAnswer> answers = _service.FormatOf<TAnswer>(JsonStrictness.Message);
        return new CallRegistration(_service.Messages.Add(new CallType(NamePrefix.OfMessage(typeof(TRequest)), requests, answers, Run)));

        CommandOutcome Run(KeptCommand ended, in ApplyContext context)
        {
            TRequest request = requests.Stored.Read(ended.Json, "The request of a call");
            var result = new CallResult<TAnswer>(
                ended.Key, ended.Outcome!.Value, ended.Outcome == CallOutcome.Answered ? answers.Stored.Read(ended.Body.Span, "The answer to a call") : default!,
                ended.Outcome == CallOutcome.Failed ? Encoding.UTF8.GetString(ended.Body.Span) : null);
            return _service.Run(context, request, (state, request, context) => (onResult(state, request, result, context), []));
        }
    }

    /// <summary>Adds a query. Its handler runs on one node, beside the loop thread, and writes nothing to the log.</summary>
    /// <param name="handler">Gives the result.</param>
    protected MessageRegistration AddQuery<TQuery, TResult>(Func<TState, TQuery, TResult> handler)
        where TQuery : IQuery<TResult>
    {
        ArgumentNullException.ThrowIfNull(handler);
        return AddQuery<TQuery, TResult>((state, query, _) => handler(state, query));
    }

    /// <summary>Adds a query that needs to know its caller or the time.</summary>
    /// <param name="handler">Gives the result.</param>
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

    /// <summary>Adds a type of event, so that it can be exposed. Handlers and readers in the nodes' own processes get all events anyway.</summary>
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
