using DEngine.Core.StateMachine.Services;
using DEngine.Engine;
using DEngine.StateMachines;

namespace DEngine.Calls;

/// <summary>The handlers that this node's application has for one service's external calls. Thread-safe.</summary>
internal sealed class MachineCalls(NodeContext context, HostedLeaderServices leaderServices, HostedMachine machine, CallHandlers? handlers)
{
    public IReadOnlyList<CallRunner> Runners { get; } = [.. (handlers?.All ?? []).Select(handler => new CallRunner(context, leaderServices, machine, handler))];

    /// <summary>The names of the call types that the service declares, and of those that only pending calls still use.</summary>
    public IEnumerable<string> Messages => Service.Messages.All.OfType<CallType>().Select(static type => type.Name)
        .Union(Service.Published.PendingCalls.OldestOfEach().Select(static call => call.Message));

    private ServiceCore Service => machine.Service!;

    /// <summary>Returns the runner for a call type, or null if this node's application has no handler for it.</summary>
    public CallRunner? RunnerOf(string message) => Runners.FirstOrDefault(runner => runner.Message == message);

    /// <summary>Returns why a call of this type is stuck while this node leads, and what to do about it, or null if none is stuck.</summary>
    public string? ProblemOf(string message) =>
        RunnerOf(message) is { } runner ? runner.Problem : Service.Published.PendingCalls.CountOf(message) > 0 ? DescribeMissingHandler(message) : null;

    public string DescribeMissingHandler(string message) =>
        $"No handler is registered on this node for the external call {message} of \"{machine.Name}\", so such calls stay pending while this node is the "
        + "leader. Add a handler with AddCallHandler or EngineServices.Calls.";
}
