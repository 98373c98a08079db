using DEngine.Core.StateMachine.Control;
using DEngine.Protocol.Client;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Machines.Services;

/// <summary>Checks that an operator cannot skip an entry on which no replica has failed.</summary>
internal static class SkipChecker
{
    public static void OnMistakenSkip(OperationOutcome outcome, byte[] reply)
    {
        if (outcome == OperationOutcome.Applied && ControlReply.Read(reply).Rejection.Length == 0)
            throw new ViolationException("OWN an entry is skipped, although no replica has failed on it");
    }
}
