using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Writes;

/// <summary>
/// Keeps an unauthenticated client that connected through a lagging node from opening a session, because a new session may evict another (A1).
/// </summary>
internal sealed class SessionCheck(AccessControl access) : IWriteCheck
{
    public WriteCheckResult Check(in Write write, TimeSpan now)
    {
        if (write.Command.Kind != EntryKind.RegisterSession) return default;

        // The client retries, and learns the cause as soon as its node has caught up.
        return access.Published.PermissionsOf(write.Command.Caller) is null ? Rejection.NoLeader : null;
    }
}
