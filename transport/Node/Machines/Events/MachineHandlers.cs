using DEngine.Calls;
using DEngine.Core.StateMachine.Services;
using DEngine.Engine;
using DEngine.Protocol.Services;
using DEngine.StateMachines;

namespace DEngine.Events;

/// <summary>The handlers that this node's application has for one state machine, together with those that the log records. Thread-safe.</summary>
internal sealed class MachineHandlers
{
    /// <summary>
    /// Creates the runners, and tells the state machine which handlers this node registers in the log when it leads. Call it before the node starts.
    /// </summary>
    public MachineHandlers(NodeContext context, HostedLeaderServices leaderServices, HostedMachine machine, StoredEventOptions options)
    {
        (Name, Service) = (machine.Name, machine.Service!);
        Runners = [.. options.Handlers.Select(handler => new HandlerRunner(context, leaderServices, machine, handler, options.StuckAfter))];
        Service.Setup = new ServiceCommand.Configure(options.BytesMax, [.. Runners.Select(runner => runner.Id)]);
        Service.IsHeld = context.Options.Handlers.Hold;
        Calls = new MachineCalls(context, leaderServices, machine, context.Services.Calls.TryGetValue(Name, out CallHandlers? given) ? given : null);
    }

    public string Name { get; }

    public ServiceCore Service { get; }

    public IReadOnlyList<HandlerRunner> Runners { get; }

    public MachineCalls Calls { get; }

    /// <summary>Describes the timers and call results that threw an exception and are waiting for an operator, or null if there are none.</summary>
    public string? ProblemOfFailed => Service.Published is var data && data.FailedTimers.Count + data.FailedResults.Count > 0
        ? $"\"{Name}\" has failed commands: {data.FailedTimers.Count} from timers, and {data.FailedResults.Count} from external call results. "
            + $"`dengine machine show {Name}` lists them. If the code has a bug, fix it in a new version of the service, and keep the old behavior for older "
            + "versions (context.Version), or the service halts on updated nodes. "
            + $"Update every node, run `dengine machine raise {Name}` (RaiseVersionAsync), and then `dengine machine retry {Name} --all` (RetryFailedAsync). "
            + "Or drop the commands (DropFailedAsync)."
        : null;

    /// <summary>The handlers that are recorded in the log.</summary>
    public IReadOnlyList<HandlerPosition> Recorded => Service.Published.Events.Handlers;

    /// <summary>Returns a handler's monitor, or null if this node's application does not have that handler.</summary>
    public HandlerMonitor? MonitorOf(HandlerId id) => Runners.FirstOrDefault(runner => runner.Id == id)?.Monitor;

    /// <summary>Returns why a handler is stuck while this node leads, and what to do about it, or null if it is not stuck.</summary>
    public string? ProblemOf(HandlerPosition handler) => MonitorOf(handler.Id) is { } monitor ? monitor.ProblemAt(handler)
        : $"Events of \"{Name}\" are being kept for the event handler {handler.Id}, which is not registered on the leader. "
            + "Deploy a release that has this handler. If it was removed permanently, update every node, "
            + $"then run `dengine machine remove-handler {Name} {handler.Id}` (RemoveEventHandlerAsync).";
}
