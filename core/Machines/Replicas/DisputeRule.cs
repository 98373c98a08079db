using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// Decides whether another build may replay a disputed step without confirmation, which is how corrected code or a rollback ends a dispute (U18).
/// </summary>
internal static class DisputeRule
{
    /// <summary>
    /// A node must not leave a build that another voter still runs for the one that it is disputed with. That would be a rolling update whose next node
    /// overrules what the leader has replied.
    /// </summary>
    public static bool AllowsReplay(Replica replica, StateMachineSet set, in MachineStep step)
    {
        if (!replica.IsDisputed || step.Index < replica.HashedIndex) return false;
        (bool leavesSide, bool joinsSide) = (false, false);
        foreach (NodeId voter in set.Registry.Voters)
        {
            if (voter == set.Node || set.Registry.CodeOf(voter, replica.Name) is not { } code || set.BuildIndexOf(voter, replica.Name) > step.Index) continue;
            leavesSide |= code.Build == step.Build;
            joinsSide |= code.Build == replica.Code?.Build;
        }

        return !(leavesSide && joinsSide);
    }
}
