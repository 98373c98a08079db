using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Access;

namespace DEngine.Core.Service;

/// <summary>The sender of a request. Each check looks the caller up in the current user data.</summary>
internal interface ICaller
{
    /// <summary>
    /// Whether the node accepted the caller's connection only because authentication was enabled. Such a caller has no access once it has been disabled.
    /// </summary>
    bool RequiresAuthentication => false;

    /// <summary>
    /// Returns the caller's mark, which identifies the caller in log entries and to the leader. Returns <c>default</c> if the caller has no valid credentials
    /// in the given user data.
    /// </summary>
    CallerMark MarkIn(AccessState accessState);
}
