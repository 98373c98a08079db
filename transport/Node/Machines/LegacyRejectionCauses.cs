using DEngine.Core.DiskSpace;
using DEngine.Engine;
using DEngine.Network.Service;
using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;
using DEngine.Runtime.EventLoop;

namespace DEngine.StateMachines;

/// <summary>
/// Finds the cause of a rejection after the fact, by checking the command again on this node. This is needed only with releases before 0.5, whose leaders
/// report no cause, and whose clients ask for it.
/// </summary>
internal sealed class LegacyRejectionCauses(StoreService service, LoopCalls loop)
{
    /// <summary>Returns an exception with the cause, or null if the state machine is not the cause as far as this node can tell.</summary>
    public async Task<DEngineException?> FindCauseAsync(HostedMachine machine, byte[] command, OperationOutcome outcome, CancellationToken cancellationToken)
    {
        Rejection? obstacle;
        try
        {
            // The leader may have applied more than this node.
            if (outcome is OperationOutcome.Malformed or OperationOutcome.StorageFull) _ = await service.CatchUpAsync(cancellationToken).ConfigureAwait(false);
            obstacle = await loop.AskAsync((node, now) => node.Machines!.RejectionOf(ClassifiedCommand.Of(command), now)?.At(node.Id), cancellationToken)
                .ConfigureAwait(false);
        }
        catch (DEngineException)
        {
            return null;
        }

        return (outcome, obstacle) switch
        {
            (_, { Cause: RejectionCause.UnknownService or RejectionCause.UnknownMessage }) => obstacle.ToException(),
            (OperationOutcome.Malformed, { Status: CommandStatus.Malformed or CommandStatus.NoLeader }) =>
                (obstacle with { Status = CommandStatus.Malformed }).ToException(),
            (OperationOutcome.NoLeader, { Cause: RejectionCause.Halted })
                or (OperationOutcome.StorageFull, { Status: CommandStatus.StorageFull })
                or (OperationOutcome.Overloaded, { Status: CommandStatus.Overloaded }) => obstacle.ToException(),
            (OperationOutcome.StorageFull, _) => ErrorForEventLimit(machine),
            _ => null,
        };
    }

    /// <summary>
    /// Returns an error that names the limit on stored events as a possible cause, or null if that is not plausible. A handler may free space at any moment, so
    /// the limit may no longer be reached when this node checks. The message says that the cause is not certain.
    /// </summary>
    private StorageFullException? ErrorForEventLimit(HostedMachine machine) =>
        service.Loop.Counters[NodeNumber.DiskPressure] == (long)DiskPressure.None
        && machine.Service?.Published.Events is { Handlers.IsEmpty: false, Dropped.Number: > 0 } events
            ? new($"Nothing was written: \"{machine.Name}\" ran out of space, and DEngine 0.4 does not report which limit was reached. "
                + $"Its stored events may have been at their limit of {events.BytesMax} bytes until a handler caught up. Retry the request. "
                + "If the error persists, check the leader's log output: its disk may be nearly full.")
            : null;
}
