using DEngine.Core.StateMachine.Services;
using DEngine.Engine;
using DEngine.StateMachines;

namespace DEngine.Calls;

/// <summary>This program's handlers of one service's calls. Any thread.</summary>
internal sealed class MachineCalls(NodeContext context, LeaderServices leaderServices, HostedMachine machine, CallHandlers? handlers)
{
    public IReadOnlyList<CallRunner> Runners { get; } = [.. (handlers?.All ?? []).Select(handler => new CallRunner(context, leaderServices, machine, handler))];

    /// <summary>The types that the service has added, and those that only pending calls still have.</summary>
    public IEnumerable<string> Messages => Service.Messages.All.OfType<CallType>().Select(static type => type.Name)
        .Union(Service.Published.PendingCalls.OldestOfEach().Select(static call => call.Message));

    private ServiceCore Service => machine.Service!;

    /// <summary>Null: this program lacks the handler.</summary>
    public CallRunner? RunnerOf(string message) => Runners.FirstOrDefault(runner => runner.Message == message);

    /// <summary>Why a call of a type is stuck while this node leads, and what to do; null: none is.</summary>
    public string? ProblemOf(string message) => RunnerOf(message) is { } runner ? runner.Problem : Service.Published.PendingCalls.CountOf(message) > 0 ? Lacks(message) : null;

    public string Lacks(string message) =>
        $"No handler is registered on this node for the external call {message} of \"{machine.Name}\", so such calls stay pending while this node is the "
        + "leader. Add a handler with AddCallHandler or EngineServices.Calls.";
}
