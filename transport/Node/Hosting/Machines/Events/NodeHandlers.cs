using DEngine.Core.StateMachine.Services;
using DEngine.DependencyInjection;
using DEngine.StateMachines;
using DEngine.Threads;
using Microsoft.Extensions.Logging;

namespace DEngine.Events;

/// <summary>All event handlers of one node. Together they are one leader service, so they start, end and hold up a hand-over as those do. Any thread.</summary>
internal sealed partial class NodeHandlers
{
    private readonly EmbeddedEngine _engine;

    /// <exception cref="InvalidOperationException">The options name a state machine that is missing, or stores no events.</exception>
    public NodeHandlers(EmbeddedEngine engine, EngineServices services, HostedMachines machines)
    {
        _engine = engine;
        Machines =
        [
            .. machines.All.Where(hosted => hosted.Service is not null)
                .Select(hosted => new MachineHandlers(engine, hosted, services.Events.TryGetValue(hosted.Name, out StoredEventOptions? given) ? given : new())),
        ];
        if (services.Events.Keys.FirstOrDefault(name => Find(name) is null) is { } unknown)
        {
            throw new InvalidOperationException($"There are options or handlers for the events of \"{unknown}\", but no ReplicatedService or JsonStateMachine has that name. "
                + $"This engine has: [{string.Join(", ", Machines.Select(machine => machine.Name))}].");
        }
    }

    /// <summary>The state machines that can have timers and stored events.</summary>
    public IReadOnlyList<MachineHandlers> Machines { get; }

    /// <summary>One text for each handler that is stuck. Only the leader has any.</summary>
    public IEnumerable<string> Problems => _engine.IsLeader ? Machines.SelectMany(machine => machine.Recorded.Select(machine.ProblemOf)).OfType<string>() : [];

    public MachineHandlers? Find(string name) => Machines.FirstOrDefault(machine => machine.Name == name);

    /// <summary>Everything that this starts ends when the node stops.</summary>
    /// <param name="stopTimeout">See <see cref="LeaderServiceOptions.StopTimeout"/>.</param>
    /// <param name="onFatal">Gets a fault of the engine's own code.</param>
    public void Start(TimeSpan stopTimeout, Action<Exception> onFatal)
    {
        if (Machines.Count > 0) _ = VitalTask.RunAsync(LogMissingAsync, onFatal);
        HandlerRunner[] runners = [.. Machines.SelectMany(machine => machine.Runners)];
        if (runners.Length == 0) return;
        var service = new LeaderService(_engine, "EventHandlers", RunAsync, stopTimeout);
        _ = VitalTask.RunAsync(() => service.RunAsync(CancellationToken.None), onFatal);

        Task RunAsync(long term, CancellationToken tenure) => Task.WhenAll(runners.Select(runner => VitalTask.RunAsync(() => runner.RunAsync(term, tenure), onFatal)));
    }

    /// <summary>Only a leader adds handlers to the log, so one look at the start of each term finds all that its program lacks.</summary>
    private async Task LogMissingAsync()
    {
        await foreach (LeaderChange change in _engine.LeaderChanges.ConfigureAwait(false))
        {
            if (change.Leader?.NodeId != _engine.NodeId) continue;
            await ((Task)_engine.Service.CatchUpAsync(CancellationToken.None).AsTask()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            foreach (MachineHandlers machine in Machines)
            {
                foreach (HandlerPosition handler in machine.Recorded.Where(handler => machine.MonitorOf(handler.Id) is null))
                    Missing(_engine.Log, _engine.NodeId, machine.ProblemOf(handler));
            }
        }
    }

    [LoggerMessage(724, LogLevel.Warning, "[Node {Node}] {Problem}")]
    private static partial void Missing(ILogger logger, uint node, string? problem);
}
