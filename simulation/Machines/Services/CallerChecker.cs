using DEngine.Core.StateMachine;
using DEngine.Protocol.Access;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Responses;

namespace DEngine.Simulation.Machines.Services;

/// <summary>Checks that a service gets only the entries that the model of users and roles allows (A1), and receives the name of their user.</summary>
internal static class CallerChecker
{
    /// <param name="context">The context with which a node passed an entry to the service.</param>
    /// <param name="model">The model's state after that entry.</param>
    public static void Check(in ApplyContext context, CommittedState model)
    {
        if (AccessRejection.In(model.Outcome.Reply) is not AccessCheckResult.Allowed and var verdict)
            throw new ViolationException($"AUTH a service applies entry {context.Index}; the model says {verdict}");
        if (context.Caller != model.Caller)
        {
            throw new ViolationException(
                $"AUTH a service sees that entry {context.Index} is from {context.Caller ?? "no user"}; the model says {model.Caller ?? "no user"}");
        }
    }
}
