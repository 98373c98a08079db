using System.ComponentModel;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Members;

/// <summary>What a member is in a configuration. The numbers are on disk and on the wire: never renumber.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum MembershipRole : byte
{
    /// <summary>Gets the log and everything in it; has no vote and counts for nothing (thesis §4.2.1).</summary>
    Learner = 0,

    /// <summary>Votes and counts; in a joint configuration in both halves.</summary>
    Voter = 1,

    /// <summary>Joint configuration: votes in the new half only; a voter when the change is over.</summary>
    Joining = 2,

    /// <summary>Joint configuration: votes in the old half only; no member when the change is over.</summary>
    Leaving = 3,

    /// <summary>Joint configuration: votes in the old half only; a learner when the change is over.</summary>
    Demoting = 4,
}

/// <summary>What is special about a member. The numbers are on disk and on the wire: never renumber.</summary>
[Flags]
[EditorBrowsable(EditorBrowsableState.Never)]
public enum MemberAttributes : byte
{
    None = 0,

    /// <summary>A learner that is to stay one: it serves reads, and is never made a voter.</summary>
    ReadOnly = 1,

    /// <summary>A voter that keeps no payloads, and never leads.</summary>
    Witness = 2,

    /// <summary>A learner that the leader promotes when it has caught up, and removes when it makes no progress.</summary>
    Promotable = 4,

    /// <summary>A learner that was a voter on a lost directory. The leader promotes it when it has caught up, and never removes it. From level 0.5.</summary>
    Replacing = 8,
}

/// <summary>One member of a configuration.</summary>
/// <param name="Id">The node's number.</param>
/// <param name="Role">Whether it votes, and in which half of a joint configuration.</param>
/// <param name="Identity">The data directory that this member is; none: not known yet.</param>
/// <param name="Incarnation">The newest life of that directory that a leader has entered; none: not known yet.</param>
/// <param name="Attributes">What is special about it.</param>
/// <param name="Address">Where its peers reach it, as <c>host:port</c>; null: the log does not say.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct Member(
    NodeId Id, MembershipRole Role, NodeIdentity Identity = default, Incarnation Incarnation = default, MemberAttributes Attributes = default,
    string? Address = null)
{
    /// <summary>Votes in the half that stays: the only one of a configuration that is not joint.</summary>
    public bool IsVoter => Role is MembershipRole.Voter or MembershipRole.Joining;

    /// <inheritdoc cref="MemberAttributes.Witness"/>
    public bool IsWitness => (Attributes & MemberAttributes.Witness) != 0;

    /// <inheritdoc cref="MemberAttributes.Promotable"/>
    public bool IsPromotable => (Attributes & MemberAttributes.Promotable) != 0;

    /// <inheritdoc cref="MemberAttributes.Replacing"/>
    internal bool IsReplacing => (Attributes & MemberAttributes.Replacing) != 0;

    /// <summary>Votes in the half that goes; in a configuration that is not joint that says nothing.</summary>
    public bool WasVoter => Role is MembershipRole.Voter or MembershipRole.Leaving or MembershipRole.Demoting;

    /// <summary>The member with what it says of its directory: taken where none is known, else only a later life of the one that is known.</summary>
    internal Member Learning(in DirectoryStamp said) =>
        IsNews(said) ? this with { Identity = said.Directory, Incarnation = said.Incarnation } : this;

    /// <summary>Whether <see cref="Learning"/> changes the member.</summary>
    internal bool IsNews(in DirectoryStamp said) =>
        Identity.IsNone ? !said.Directory.IsNone : said.Directory == Identity && said.Incarnation.Starts > Incarnation.Starts;

    internal bool IsTransitional => Role is MembershipRole.Joining or MembershipRole.Leaving or MembershipRole.Demoting;
}
