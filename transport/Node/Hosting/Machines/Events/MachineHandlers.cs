using DEngine.Calls;
using DEngine.Core.StateMachine.Services;
using DEngine.Engine;
using DEngine.Protocol.Services;
using DEngine.StateMachines;

namespace DEngine.Events;

/// <summary>This program's handlers of one state machine, beside those that the log has. Any thread.</summary>
internal sealed class MachineHandlers
{
    /// <summary>Tells the state machine which handlers this node enters into the log when it leads. The node has not started yet.</summary>
    public MachineHandlers(NodeContext context, LeaderServices leaderServices, HostedMachine machine, StoredEventOptions options)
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

    /// <summary>What has thrown and waits for an operator; null: nothing.</summary>
    public string? ProblemOfFailed => Service.Published is var data && data.FailedTimers.Count + data.FailedResults.Count > 0
        ? $"\"{Name}\" keeps failed commands: {data.FailedTimers.Count} of timers, and {data.FailedResults.Count} with the result of a call. `dengine machine show {Name}` "
            + $"lists them. Mend the code and say `dengine machine retry {Name} --all` (RetryFailedAsync), or drop them (DropFailedAsync)."
        : null;

    /// <summary>The handlers that the log has.</summary>
    public IReadOnlyList<HandlerPosition> Recorded => Service.Published.Events.Handlers;

    /// <summary>Null: this program lacks the handler.</summary>
    public HandlerMonitor? MonitorOf(HandlerId id) => Runners.FirstOrDefault(runner => runner.Id == id)?.Monitor;

    /// <summary>Why a handler is stuck while this node leads, and what to do; null: it is not.</summary>
    public string? ProblemOf(HandlerPosition handler) => MonitorOf(handler.Id) is { } monitor ? monitor.ProblemAt(handler)
        : $"The log keeps events of \"{Name}\" for the handler {handler.Id}, which the leader's program lacks. Run a release that has it. If it is gone for good, "
            + $"update every node, then say `dengine machine remove-handler {Name} {handler.Id}` (RemoveEventHandlerAsync).";
}
