using DEngine.Core.Nodes.Machines;
using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;
using DEngine.Services;

namespace DEngine.StateMachines;

/// <summary>A leader refuses a command without a text. This matches such a refusal with the obstacle that the caller's node sees.</summary>
internal static class Refusals
{
    /// <summary>Null: a state machine cannot be the cause of this exception.</summary>
    public static OperationOutcome? OutcomeOf(DEngineException refused) => refused switch
    {
        InvalidRequestException => OperationOutcome.Malformed,
        NoLeaderException => OperationOutcome.NoLeader,
        StorageFullException => OperationOutcome.StorageFull,
        OverloadedException => OperationOutcome.Overloaded,
        _ => null,
    };

    /// <summary>
    /// A slow handler makes room at any moment, so the bound of events may be no obstacle any more when the caller's node looks. The caller must not be sent to
    /// free a disk then. Null: the bound cannot have been the cause.
    /// </summary>
    public static StorageFullException? OfPassedBound(OperationOutcome outcome, HostedMachine machine) =>
        outcome == OperationOutcome.StorageFull && machine.Service?.Published.Events is { Handlers.IsEmpty: false, Dropped.Number: > 0 } events
            ? new StorageFullException(
                $"Nothing was written: \"{machine.Name}\" had no room. Probably a handler was behind, and its events had reached their bound of {events.BytesMax} bytes. "
                + "Try again. If this lasts, the leader's disk or a voter's memory may be full; the leader's log says which.")
            : null;

    /// <summary>Null: the obstacle does not explain this outcome.</summary>
    public static DEngineException? Explain(OperationOutcome outcome, MachineRefusal obstacle) => (outcome, obstacle.Status) switch
    {
        (OperationOutcome.Malformed or OperationOutcome.NoLeader, _) when obstacle.IsHalt => new StateMachineHaltedException(obstacle.Reason),
        (OperationOutcome.Malformed, _) when obstacle == MachineRefusal.OfLevel => ServiceErrors.UpgradeRequired(),
        (OperationOutcome.Malformed, CommandStatus.Malformed or CommandStatus.NoLeader) => new InvalidRequestException(obstacle.Reason) { IsConfidential = true },
        (OperationOutcome.StorageFull, CommandStatus.StorageFull) => new StorageFullException(obstacle.Reason),
        (OperationOutcome.Overloaded, CommandStatus.Overloaded) => new OverloadedException(obstacle.Reason),
        _ => null,
    };
}
