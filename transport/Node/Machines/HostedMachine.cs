using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Threading.Channels;
using DEngine.Core.Pacing;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Core.StateMachine.Services;
using Microsoft.Extensions.Logging;

namespace DEngine.StateMachines;

/// <summary>One of the application's state machines, and the watchers of its events.</summary>
internal sealed partial class HostedMachine : IStateMachineObserver, IOutageObserver, IBacklogObserver, ICallObserver
{
    private const int EventsWaitingMax = 16_384;

    private readonly Lock _gate = new();
    private readonly List<Channel<StateMachineEvent>> _watchers = [];
    private readonly ILogger _log;
    private readonly RunningCalls? _calls;
    private volatile bool _hasEnded;
    private volatile Availability _availability = new(null);
    private TaskCompletionSource? _nextEvents;

    public HostedMachine(string name, Func<IStateMachine> create, ILogger log, RunningCalls? calls)
    {
        (Name, Prefix, _log, _calls) = (name, MachineName.ToPrefix(name), log, calls);
        using (Enter("The constructor")) Machine = create();
        Service?.Warnings.Listen(warning => Unportable(log, name, warning));
        Service?.HaltWarnings.Listen(warning => MayHalt(log, name, warning));
        Service?.OnEventsPublished += WakeReaders;
        (Machine as IDescribedStateMachine)?.Types.OnUpdated = WarnIfClassIsUpdated;
    }

    public string Name { get; }

    public byte[] Prefix { get; }

    public IStateMachine Machine { get; }

    /// <summary>The service, or null if this is a custom <see cref="IStateMachine"/>, which has no messages and no stored events.</summary>
    public ServiceCore? Service => (Machine as IServiceHolder)?.Service;

    /// <summary>
    /// A task that completes when the stored events or <see cref="CurrentAvailability"/> change, or the node stops.
    /// Get it before reading those, so that no change is missed.
    /// </summary>
    public Task NextEvents
    {
        get
        {
            lock (_gate) return (_nextEvents ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }
    }

    public bool HasEnded => _hasEnded;

    /// <summary>Its waiters are also woken when <see cref="CurrentAvailability"/> changes, or the node stops.</summary>
    public BacklogProgress Progress { get; } = new();

    /// <summary>
    /// The value that <see cref="ServiceCore.Restores"/> had when a reader last made the node publish its clock. If the two differ, a snapshot has
    /// been restored since, and the clock must be published again before a query uses it.
    /// </summary>
    public int RestoresAtLastClockUpdate { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// The state machine's current availability. Each change creates a new object, so a reader can tell whether the state machine was available throughout its
    /// query.
    /// </summary>
    public Availability CurrentAvailability => _availability;

    public IDisposable? Enter(string member, long index = 0) => _calls?.Enter(new MachineCall(member, Name, index));

    /// <summary>
    /// Warns if the state machine has neither a version nor a digest. Only its replies are then compared, so its replicas can diverge undetected. Call it
    /// before the event loop starts.
    /// </summary>
    /// <param name="hasState">Whether any command has reached the state machine.</param>
    public void WarnIfNotCompared(bool hasState)
    {
        if (Service is null && Machine is not IVersionedStateMachine { Version: > 0 } && !KeepsDigest(hasState)) NotCompared(_log, Name);
    }

    public void OnOutage(string? reason)
    {
        _availability = new Availability(reason);
        Progress.Wake();
        WakeReaders();
        if (reason is not null) EndWatchers("The state machine has halted on this node");
    }

    public void OnProgress(long acceptedIndex, long finishedIndex) => Progress.Update(acceptedIndex, finishedIndex);

    public IAsyncEnumerable<StateMachineEvent> Watch(CancellationToken cancellationToken)
    {
        Channel<StateMachineEvent> channel = Channel.CreateBounded<StateMachineEvent>(EventsWaitingMax);
        lock (_gate)
        {
            if (_hasEnded) channel.Writer.Complete();
            else _watchers.Add(channel);
        }

        return ReadAsync(channel, cancellationToken);
    }

    public void OnEvent(StateMachineEvent emitted)
    {
        lock (_gate)
        {
            for (int i = _watchers.Count - 1; i >= 0; i--)
            {
                if (_watchers[i].Writer.TryWrite(emitted)) continue;
                _watchers[i].Writer.TryComplete(Lost($"This watcher has fallen {EventsWaitingMax} events behind"));
                _watchers.RemoveAt(i);
            }
        }
    }

    public void OnRestored() => EndWatchers("This node caught up from a snapshot, which contains no events");

    public void OnFailed(long index, Exception failure) => Failed(_log, failure, Name, index);

    public void End()
    {
        _hasEnded = true;
        Progress.Wake();
        WakeReaders();
        EndWatchers(null);
    }

    /// <summary>
    /// Returns whether the state machine maintains a digest. The digest of an empty state may well be 0, so in that case reflection, where it is available,
    /// checks whether the type implements the property.
    /// </summary>
    [SuppressMessage("Design", "CA1031", Justification = "A digest that throws halts the state machine at its next command.")]
    private bool KeepsDigest(bool hasState)
    {
        try
        {
            if (hasState || !RuntimeFeature.IsDynamicCodeSupported) return Machine.StateDigest != 0;
        }
        catch (Exception)
        {
            return true;
        }

        InterfaceMapping map = Machine.GetType().GetInterfaceMap(typeof(IStateMachine));
        int getter = Array.FindIndex(map.InterfaceMethods, static method => method.Name == $"get_{nameof(IStateMachine.StateDigest)}");
        return map.TargetMethods[getter].DeclaringType != typeof(IStateMachine);
    }

    /// <summary>Warns if hot reload has changed the state machine's class. Its nested classes count too, because the compiler puts lambdas into them.</summary>
    private void WarnIfClassIsUpdated(Type[]? updatedTypes)
    {
        if (_hasEnded) return;
        if (updatedTypes is null || Array.Exists(updatedTypes, type => type.IsInstanceOfType(Machine) || type.DeclaringType?.IsInstanceOfType(Machine) == true))
            HotReloaded(_log, Name);
    }

    private void WakeReaders()
    {
        TaskCompletionSource? waited;
        lock (_gate) (waited, _nextEvents) = (_nextEvents, null);
        waited?.SetResult();
    }

    private void EndWatchers(string? whyLost)
    {
        lock (_gate)
        {
            foreach (Channel<StateMachineEvent> watcher in _watchers) watcher.Writer.TryComplete(whyLost is null ? null : Lost(whyLost));
            _watchers.Clear();
        }
    }

    private async IAsyncEnumerable<StateMachineEvent> ReadAsync(
        Channel<StateMachineEvent> channel, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        try
        {
            await foreach (StateMachineEvent emitted in channel.Reader.ReadAllAsync(cancellationToken).ConfigureAwait(false)) yield return emitted;
        }
        finally
        {
            lock (_gate) _watchers.Remove(channel);
            channel.Writer.TryComplete(Lost("This watch has already been enumerated"));
        }
    }

    private static EventsLostException Lost(string why) => new($"{why}. Start a new watch, then read the state.");

    /// <param name="Outage">The reason why the state machine serves no reads, or null if it serves them.</param>
    internal sealed record Availability(string? Outage);

    [LoggerMessage(250, LogLevel.Warning, "The state machine {Name} may differ between nodes: {Warning}")]
    private static partial void Unportable(ILogger logger, string name, string warning);

    [LoggerMessage(251, LogLevel.Warning, "The state machine {Name} will halt (stop applying commands) if its state cannot be saved. {Warning}")]
    private static partial void MayHalt(ILogger logger, string name, string warning);

    [LoggerMessage(252, LogLevel.Warning, "The replicas of the state machine {Name} are not compared, so they can diverge undetected: it has no version and no "
        + "StateDigest (a hash of its state). Implement IVersionedStateMachine, and make sure that equal states write identical snapshot pieces "
        + "(docs/guides/own-state-machine.md)")]
    private static partial void NotCompared(ILogger logger, string name);

    [LoggerMessage(911, LogLevel.Warning, "Hot reload has changed the code of the state machine {Name}. A changed handler takes effect immediately, but the "
        + "constructor does not run again, so restart the application if you added a command, query or timer. A restart replays the log with the new code, "
        + "and halts the state machine if old commands then give different results (docs/guides/releases.md)")]
    private static partial void HotReloaded(ILogger logger, string name);

    [LoggerMessage(87, LogLevel.Warning,
        "The state machine {Name} threw an exception at entry {Index}; that command changed nothing. This is logged again if a restart replays the entry")]
    private static partial void Failed(ILogger logger, Exception failure, string name, long index);
}
