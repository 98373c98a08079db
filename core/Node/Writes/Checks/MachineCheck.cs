using DEngine.Core.Nodes.Machines;
using DEngine.Core.Pacing;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Writes;

/// <summary>
/// Checks that a command's state machine has capacity for it, can apply it in time, and can read it, because a committed command must be applied.
/// </summary>
internal sealed class MachineCheck(NodeId id, Applier applier, MachineTimer timer, LeaderBacklog backlog, MachineManager? machines) : IWriteCheck
{
    public WriteCheckResult Check(in Write write, TimeSpan now)
    {
        if (!write.Command.HasEnvelope) return default;
        if ((RejectionByGate(write.Command, now) ?? backlog.RejectionOf(write) ?? RejectionByCode(write)) is not { } rejection)
            return new WriteCheckResult(Cost: new WriteCost(Machine: write.Machine, Commands: write.Command.Classified.Count));
        return machines is null ? rejection : NewerCode.Explain(rejection, write.Command.Classified, machines.Set.Registry, id);
    }

    private Rejection? RejectionByGate(in UnwrappedCommand command, TimeSpan now) =>
        machines?.RejectionOf(command.Classified, now, machines.Feeds.SenderOf(command.Payload), applier.Access.UserOf(command.Marked));

    private Rejection? RejectionByCode(in Write write) =>
        write.JsonCheck is { HasPassed: true } ? null : timer.RejectionOf(applier, write.Command, write.Machine);
}
