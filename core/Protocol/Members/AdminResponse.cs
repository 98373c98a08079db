using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Members;

/// <summary>The status of an admin request. The values are sent on the wire, and must never change.</summary>
internal enum AdminStatus : byte
{
    /// <summary>The request is pending because the node that received it is not the leader. The response names the leader, if it is known.</summary>
    NoLeader = 0,

    /// <summary>The request is pending until a quorum confirms the leader.</summary>
    Confirming = 1,

    /// <summary>The request is pending because its token is unknown. A duplicate of the request may have used the token.</summary>
    Expired = 2,

    /// <summary>The request is pending. The leader has proposed the change, or has started the leadership transfer.</summary>
    Begun = 3,

    /// <summary>The request is pending because another membership change or a leadership transfer is in progress.</summary>
    Busy = 4,

    /// <summary>The request is pending because the node has not responded since the request was made.</summary>
    NotHeard = 5,

    /// <summary>The request is pending because the node lags too far behind, or does not count toward a quorum.</summary>
    NotCaughtUp = 6,

    /// <summary>The request is pending because too few of the remaining voters have responded.</summary>
    NoQuorum = 7,

    /// <summary>The request is pending because the node to promote is not a member. It may be about to join.</summary>
    NotJoined = 8,

    /// <summary>The requested state has been reached, and is committed.</summary>
    Done = 32,

    /// <summary>The request is rejected because the node is not a member.</summary>
    NotMember = 33,

    /// <summary>The request is rejected because a learner cannot be the leader.</summary>
    NotVoter = 34,

    /// <summary>The request is rejected because the learner is read-only, and must never vote.</summary>
    ReadOnly = 35,

    /// <summary>The request is rejected because no other voter with data would remain, or because witnesses would form a majority.</summary>
    LastVoter = 36,

    /// <summary>The request is rejected because a member already has this node ID. The response contains that member's address.</summary>
    NumberTaken = 37,

    /// <summary>The request is rejected because a member already has this address. The response names that member.</summary>
    AddressTaken = 38,

    /// <summary>The request is rejected because the node reports a different address as its own. The response contains that address.</summary>
    OtherAddress = 39,

    /// <summary>The request is rejected because the node has been removed, and only an operator can add it again.</summary>
    WasRemoved = 40,

    /// <summary>The request is rejected because a witness cannot be the leader.</summary>
    Witness = 41,

    /// <summary>
    /// The request is rejected because the node's release does not support the cluster's feature level. The response contains that level. Used from level 0.2
    /// on.
    /// </summary>
    Outdated = 42,

    /// <summary>
    /// The request is rejected because authentication is enabled, and the node that received it has no users to check the caller against. Used from level 0.2
    /// on.
    /// </summary>
    Unchecked = 43,

    /// <summary>
    /// The request is rejected because the caller's user has been deleted, or its password has changed. Used only for a request that names its caller.
    /// </summary>
    Unauthenticated = 44,

    /// <summary>The request is rejected because the caller lacks the root role. Used only for a request that names its caller.</summary>
    Denied = 45,
}

/// <summary>A node's response to an admin request.</summary>
/// <param name="Status">The status of the request.</param>
/// <param name="Node">The node that the status refers to, or None if it refers to no particular node.</param>
/// <param name="Address">That node's address, if the status includes one.</param>
internal readonly record struct AdminResponse(AdminStatus Status, NodeId Node = default, string? Address = null)
{
    /// <summary>The cluster's feature level, where the status is <see cref="AdminStatus.Outdated"/>.</summary>
    public FeatureLevel Level { get; init; }

    /// <summary>Whether the request has completed or been rejected, so that a retry would change nothing.</summary>
    public bool IsFinal => Status >= AdminStatus.Done;
}
