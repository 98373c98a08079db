using DEngine.Protocol.Identity;

namespace DEngine.Core.StateMachine.Json;

/// <summary>The members of a <see cref="JsonStateMachine{TState, TCommand, TReply}"/> that a host needs when it does not know the type arguments.</summary>
internal interface IJsonStateMachine
{
    /// <summary>Whether the application overrides <c>OnVersionRaised</c>.</summary>
    bool HasOwnHook { get; }

    /// <summary>
    /// The cluster's feature level, as far as this node knows. Commands and snapshots that a release of that level could not read are rejected.
    /// </summary>
    FeatureLevel Level { set; }
}
