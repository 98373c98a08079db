using System.ComponentModel;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Members;

/// <summary>How far an order is. On the wire: never renumber.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum OrderStatus : byte
{
    /// <summary>Waits: the node that was asked does not lead. It names the leader, if it knows one.</summary>
    NoLeader = 0,

    /// <summary>Waits: a quorum has yet to confirm the leader.</summary>
    Confirming = 1,

    /// <summary>Waits: the request's token is not known. Another copy of the request may have used it.</summary>
    Expired = 2,

    /// <summary>Waits: the leader has proposed the change, or begun to hand over.</summary>
    Begun = 3,

    /// <summary>Waits: another change of the members or a transfer is under way.</summary>
    Busy = 4,

    /// <summary>Waits: the node has not answered since the order was given.</summary>
    NotHeard = 5,

    /// <summary>Waits: the node is too far behind, or does not count.</summary>
    NotCaughtUp = 6,

    /// <summary>Waits: too few of the voters that would remain have answered.</summary>
    NoQuorum = 7,

    /// <summary>Waits: the node that is to be promoted is no member, and may be about to join.</summary>
    NotJoined = 8,

    /// <summary>It is as ordered, and committed.</summary>
    Done = 32,

    /// <summary>Refused: the node is no member.</summary>
    NotMember = 33,

    /// <summary>Refused: a learner cannot lead.</summary>
    NotVoter = 34,

    /// <summary>Refused: the learner is never to vote.</summary>
    ReadOnly = 35,

    /// <summary>Refused: no other voter with data is left, or witnesses would be a majority.</summary>
    LastVoter = 36,

    /// <summary>Refused: a member has the number, at the address that the answer names.</summary>
    NumberTaken = 37,

    /// <summary>Refused: the member that the answer names has the address.</summary>
    AddressTaken = 38,

    /// <summary>Refused: the node gives another address as its own, which the answer names.</summary>
    OtherAddress = 39,

    /// <summary>Refused: the node has been removed, and only an operator adds it again.</summary>
    WasRemoved = 40,

    /// <summary>Refused: a witness cannot lead.</summary>
    Witness = 41,

    /// <summary>Refused: the node's program does not know the cluster's feature level, which the answer names. From level 0.2 on.</summary>
    Outdated = 42,

    /// <summary>Refused: authentication is on, and the node that was asked has no users to check its caller by. From level 0.2 on.</summary>
    Unchecked = 43,

    /// <summary>Refused: the caller's user is gone, or has another password. Only for a request that names its caller.</summary>
    Unauthenticated = 44,

    /// <summary>Refused: the caller lacks the role root. Only for a request that names its caller.</summary>
    Denied = 45,
}

/// <summary>What a node says about an order.</summary>
/// <param name="Status">How far it is.</param>
/// <param name="Node">The node that the status is about; none: no single one.</param>
/// <param name="Address">That node's, where the status says so.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct OrderAnswer(OrderStatus Status, NodeId Node = default, string? Address = null)
{
    /// <summary>The cluster's feature level, where the status is <see cref="OrderStatus.Outdated"/>.</summary>
    public FeatureLevel Level { get; init; }

    /// <summary>The order is done or refused: asking again changes nothing.</summary>
    public bool IsFinal => Status >= OrderStatus.Done;
}
