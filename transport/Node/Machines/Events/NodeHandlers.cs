using DEngine.Configuration.Schema;
using DEngine.Core.StateMachine.Services;
using DEngine.DependencyInjection;
using DEngine.Engine;
using DEngine.Network.Service;
using DEngine.StateMachines;
using DEngine.Threads;
using Microsoft.Extensions.Logging;

namespace DEngine.Events;

/// <summary>
/// All event handlers and call handlers of one node. Together they form one leader service, so they start, stop and delay a leadership transfer like any other
/// leader service. Thread-safe.
/// </summary>
internal sealed partial class NodeHandlers
{
    private readonly NodeContext _context;
    private readonly ClusterBoard _board;

    /// <exception cref="InvalidOperationException">The options name a state machine that is missing, or stores no events.</exception>
    public NodeHandlers(NodeContext context, ClusterBoard board, HostedMachines machines, HostedLeaderServices leaderServices)
    {
        (_context, _board) = (context, board);
        EngineServices services = context.Services;
        Machines =
        [
            .. machines.All.Where(hosted => hosted.Service is not null)
                .Select(hosted => new MachineHandlers(context, leaderServices, hosted, services.Events.TryGetValue(hosted.Name, out StoredEventOptions? given)
                    ? given
                    : new())),
        ];
        if (services.Events.Keys.Concat(services.Calls.Keys).FirstOrDefault(name => Find(name) is null) is { } unknown)
        {
            throw new InvalidOperationException($"Options or handlers are registered for the {(services.Events.ContainsKey(unknown) ? "events" : "calls")} of "
                + $"\"{unknown}\", but no ReplicatedService or JsonStateMachine has that name. "
                + $"Registered names: [{string.Join(", ", Machines.Select(machine => machine.Name))}].");
        }
    }

    /// <summary>The state machines that can have timers and stored events.</summary>
    public IReadOnlyList<MachineHandlers> Machines { get; }

    /// <summary>Whether this node is the leader. Handlers run only on the leader.</summary>
    public bool IsLeading => _board.Current.Leader?.NodeId == _context.NodeId;

    /// <summary>A message that says that this node's handlers are paused and how to resume them, or null if they are not paused.</summary>
    public string? PauseMessage => !_context.Options.Handlers.Hold ? null
        : $"Timers, event handlers, external calls and leader services are paused on node {_context.NodeId}, and their work stays pending. "
            + $"To resume them, remove {FieldPaths.HoldHandlers} and restart the node.";

    /// <summary>One message for each stuck event handler. Only the leader reports any.</summary>
    public IEnumerable<string> StuckEvents => AtLeader(static machine => machine.Recorded.Select(machine.ProblemOf));

    /// <summary>One message for each type of external call that is stuck. Only the leader reports any.</summary>
    public IEnumerable<string> StuckCalls => AtLeader(static machine => machine.Calls.Messages.Select(machine.Calls.ProblemOf));

    /// <summary>All problems that are waiting for an operator. A follower reports only that its handlers are paused.</summary>
    public IEnumerable<string> Problems =>
        StuckEvents.Concat(StuckCalls).Concat(AtLeader(static machine => [machine.ProblemOfFailed])).Append(PauseMessage).OfType<string>();

    public MachineHandlers? Find(string name) => Machines.FirstOrDefault(machine => machine.Name == name);

    /// <summary>
    /// Returns the last failure on this node of a handler such as <c>Mailer:Sold</c>, or null if there is none or the handler is past that event.
    /// </summary>
    public HandlerFailure? LastFailureOf(string name, string handler) =>
        Find(name) is { } machine && machine.Service.Published.Events.Find(handler) is { } known ? machine.MonitorOf(known.Id)?.LastFailureAt(known) : null;

    /// <summary>Returns why a handler is stuck and what to do about it, or null if it is not stuck or this node is not the leader.</summary>
    public string? ProblemOf(string name, string handler) =>
        IsLeading && Find(name) is { } machine && machine.Service.Published.Events.Find(handler) is { } known ? machine.ProblemOf(known) : null;

    /// <summary>Starts the handlers, unless they are paused. Everything that this method starts ends when the node stops.</summary>
    /// <param name="service">Writes the handlers' progress.</param>
    /// <param name="tenures">Determines when the handlers may run.</param>
    /// <param name="onFatal">Receives any fatal error in the engine's own code.</param>
    public void Start(StoreService service, LeaderTenures tenures, Action<Exception> onFatal)
    {
        if (Machines.Count > 0) _ = VitalTask.RunAsync(() => LogMissingAsync(service), onFatal);
        if (PauseMessage is { } hold)
        {
            Held(_context.Log, _context.NodeId, hold);
            return;
        }

        IHandlerRunner[] runners = [.. Machines.SelectMany(machine => machine.Runners), .. Machines.SelectMany(machine => machine.Calls.Runners)];
        if (runners.Length == 0) return;
        var leading = new LeaderService(tenures, "EventHandlers", RunAsync, _context.Services.HandlerStopTimeout);
        _ = VitalTask.RunAsync(() => leading.RunAsync(CancellationToken.None), onFatal);

        Task RunAsync(Fence fence, CancellationToken tenure) =>
            Task.WhenAll(runners.Select(runner => VitalTask.RunAsync(() => runner.RunAsync(new HandlerRun(service, fence, onFatal, tenure)), onFatal)));
    }

    private IEnumerable<string> AtLeader(Func<MachineHandlers, IEnumerable<string?>> problemsOf) =>
        IsLeading ? Machines.SelectMany(problemsOf).OfType<string>() : [];

    /// <summary>
    /// Logs the handlers that this node's application lacks whenever the node becomes the leader. Only a leader adds handlers to the log, so one check at the
    /// start of each term finds all of them.
    /// </summary>
    private async Task LogMissingAsync(StoreService service)
    {
        await foreach (LeaderChange change in _board.Leaders.ConfigureAwait(false))
        {
            if (change.Leader?.NodeId != _context.NodeId) continue;
            await ((Task)service.CatchUpAsync(CancellationToken.None).AsTask()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            foreach (MachineHandlers machine in Machines)
            {
                foreach (HandlerPosition handler in machine.Recorded.Where(handler => machine.MonitorOf(handler.Id) is null))
                    Missing(_context.Log, _context.NodeId, machine.ProblemOf(handler));
                foreach (string missing in machine.Calls.Messages.Where(message => machine.Calls.RunnerOf(message) is null)
                    .Select(machine.Calls.DescribeMissingHandler))
                    Missing(_context.Log, _context.NodeId, missing);
            }
        }
    }

    [LoggerMessage(724, LogLevel.Warning, "[Node {Node}] {Problem}")]
    private static partial void Missing(ILogger logger, uint node, string? problem);

    [LoggerMessage(881, LogLevel.Warning, "[Node {Node}] {Hold}")]
    private static partial void Held(ILogger logger, uint node, string hold);
}
