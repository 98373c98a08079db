using System.Text.Json;
using DEngine.Core.StateMachine.Json;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Identity;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// Holds the application's immutable state and its <see cref="ServiceData"/>. Commands change both atomically, and both are published and saved together.
/// </summary>
internal sealed class ServiceState<TState> : ServiceCore
{
    private readonly TState _initial;
    private readonly CommandScope _scope;
    private readonly StateGuard<TState>? _guard;
    private Version _applied;
    private volatile Version _published;

    /// <param name="initial">The state before the first command.</param>
    /// <param name="json">The application's options, or null to use reflection.</param>
    /// <param name="rules">The rules for values that may differ between machines.</param>
    /// <exception cref="NotSupportedException">A part of the state can be changed in place, or would be missing from a snapshot.</exception>
    public ServiceState(TState initial, JsonSerializerOptions? json, JsonRules rules)
        : base(json)
    {
        Format = JsonFormat.OfState(initial, json, rules);
        _guard = rules.IsStrict ? new StateGuard<TState>(Format, HaltWarnings) : null;
        _scope = new CommandScope(this);
        _published = _applied = new Version(_initial = initial, ServiceData.Blank, Restores: 0);
    }

    public JsonFormat<TState> Format { get; }

    /// <summary>The newest published state. Thread-safe.</summary>
    public TState State => _published.State;

    /// <inheritdoc cref="IDescribedStateMachine.Shape"/>
    /// <remarks>
    /// This hash does not depend on the version number, so the states of two versions are still compared. That detects a new version that fails to
    /// preserve the old behavior.
    /// </remarks>
    public uint Shape => field != 0 ? field : field = new Vocabulary(Format.First).ShapeWith(DescribeEnvironment);

    public override ServiceData Applied { get => _applied.Data; protected set => _applied = _applied with { Data = value }; }

    public override ServiceData Published => _published.Data;

    public override int Restores => _published.Restores;

    protected override JsonRules Rules => Format.Rules;

    public override string DescribeEnvironment => field ??= (Rules.IsStrict ? "versioned" : Format.DescribeEnvironment()) + Format.NativeDifference();

    /// <inheritdoc cref="EarlierShape.Find"/>
    public EarlierShape? ShapeWithout(IReadOnlySet<(Type Owner, string Name)> added) => EarlierShape.Find(Format.First, added, DescribeEnvironment);

    /// <summary>Runs a command. If it throws, or makes a state that cannot be saved, nothing changes.</summary>
    /// <param name="context">The context of the command's entry.</param>
    /// <param name="command">The decoded command.</param>
    /// <param name="handler">Returns the next state, and the reply as JSON.</param>
    public CommandOutcome Run<TCommand>(in ApplyContext context, TCommand command, Func<TState, TCommand, ApplyContext, (TState State, byte[] Reply)> handler)
    {
        try
        {
            return new CommandOutcome(Change(context, command, handler), Failure: null);
        }
        catch (Exception failure) when (CommandFailures.IsDeterministic(failure))
        {
            context.Events?.OnFailed(context.Index, failure);
            return new CommandOutcome([], failure);
        }
    }

    /// <summary>Runs a query on the published state. Thread-safe.</summary>
    public TResult Query<TQuery, TResult>(TQuery query, in QueryContext context, Func<TState, TQuery, QueryContext, TResult> handler)
    {
        Version published = _published;
        return handler(published.State, query, context.NotBefore(published.Time));
    }

    /// <summary>Runs the application's hook. There is no caller to report a failure to, so an exception from the hook halts the state machine.</summary>
    public void OnVersionRaised(int previousVersion, in ApplyContext context, Func<TState, int, ApplyContext, TState> hook) =>
        _ = Change(context, previousVersion, (state, previous, context) => (hook(state, previous, context), []));

    public void Publish()
    {
        ServiceData before = _published.Data;
        _published = _applied;
        if (!ReferenceEquals(before.Events, _applied.Data.Events)) OnEventsPublished?.Invoke();
        if (!ReferenceEquals(before.PendingCalls, _applied.Data.PendingCalls)) OnCallsPublished?.Invoke();
    }

    /// <param name="pieceBytes">The size of each piece except the last.</param>
    /// <param name="level">The cluster's feature level. Every member must be able to read the snapshot.</param>
    /// <param name="layout">The layout of another release, in which case the pieces are only for hashing, or null for this release's own.</param>
    public IStateCapture Capture(int pieceBytes, FeatureLevel level, StateLayout? layout = null)
    {
        Version published = _published;
        JsonCapture state = layout is null ? Format.Capture(published.State, pieceBytes, level) : Format.CaptureAs(layout, published.State, pieceBytes, level);
        return published.Data.IsBlank ? state : new ServiceCapture(state, published.Data, pieceBytes);
    }

    public override IEnumerable<ReadOnlyMemory<byte>> CaptureJson() =>
        DocumentWriter.Write(_applied.State, Format.Exact, Rules, isChecked: false).Select(static part => part.Bytes);

    public IStateRestore BeginRestore() => new ServiceRestore<TState>(new JsonRestore<TState>(_initial, Format));

    public void Restore(IStateRestore restore)
    {
        var built = (ServiceRestore<TState>)restore;
        _applied = new Version(built.State, built.Data, _applied.Restores + 1);
        Publish();
    }

    public ulong ComputeDigest() => Format.ComputeDigest(_applied.State) + _applied.Data.Digest;

    private byte[] Change<TCommand>(in ApplyContext context, TCommand command, Func<TState, TCommand, ApplyContext, (TState State, byte[] Reply)> handler)
    {
        using var culture = new InvariantCultureScope(isWanted: context.Version > 0);
        (TState next, byte[] reply) = handler(_applied.State, command, context with { Scope = _scope.Begin(_applied.Data) });

        // The state of a JsonStateMachine may be null, as it could in every release.
        if (next is null && Unnamed is null) throw new InvalidOperationException("The handler has returned null as the state.");
        _guard?.Check(context, _applied.State, next);
        _applied = new Version(next, _scope.Data, _applied.Restores) { Time = context.Time };
        return reply;
    }

    /// <summary>Holds the state and its data behind one reference, so that a reader never sees a torn struct, or a state without its events.</summary>
    private sealed record Version(TState State, ServiceData Data, int Restores)
    {
        /// <summary>The time of the last command since the state was restored.</summary>
        public TimeSpan Time { get; init; }
    }
}
