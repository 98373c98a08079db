using DEngine.Core.StateMachine.Access;

namespace DEngine.Runtime.EventLoop;

/// <content>Users and roles.</content>
public sealed partial class NodeLoop
{
    /// <summary>Other threads may read what it has published.</summary>
    internal AccessControl Access => _node.Access;
}
