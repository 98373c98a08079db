using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Access;

namespace DEngine.Core.Service;

/// <summary>Who sends a request. Each check looks it up in the rights of that moment.</summary>
internal interface ICaller
{
    /// <summary><c>default</c>: it has no valid login there.</summary>
    CallerMark MarkIn(AccessState rights);
}
