using DEngine.Core.Raft;
using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Writes;

/// <summary>A new session may evict another, so none is opened for a stranger who has come through a node that lags (A1).</summary>
internal sealed class SessionCheck(RaftNode raft, AccessControl access) : IWriteCheck
{
    public Verdict Judge(in Write write, TimeSpan now)
    {
        // Below level 0.3 the nodes' own sessions look like a stranger's.
        if (write.Command.Kind != EntryKind.RegisterSession || raft.Membership.Level < FeatureLevel.Third) return default;

        // The client asks again, and is told the cause as soon as its node has caught up.
        return access.Published.RightsOf(write.Command.Caller) is null ? Refusal.NoLeader : null;
    }
}
