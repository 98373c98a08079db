using DEngine.Protocol.Identity;

namespace DEngine.Core.StateMachine.Json;

/// <summary>What a host needs of a <see cref="JsonStateMachine{TState, TCommand, TReply}"/> whose types it does not know.</summary>
internal interface IJsonStateMachine
{
    /// <summary>The application overrides <c>OnVersionRaised</c>.</summary>
    bool HasOwnHook { get; }

    /// <summary>The cluster's, as far as this node knows. Commands and snapshots that a program of that level could not read are refused.</summary>
    FeatureLevel Level { set; }
}
