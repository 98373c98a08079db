using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Members;

/// <summary>A member's role in a configuration. The numeric values are stored on disk and sent on the wire, so never renumber them.</summary>
internal enum MembershipRole : byte
{
    /// <summary>Receives the whole log, but has no vote and does not count toward a quorum (thesis §4.2.1).</summary>
    Learner = 0,

    /// <summary>Votes and counts toward a quorum. In a joint configuration, it does so in both halves.</summary>
    Voter = 1,

    /// <summary>Votes only in the new half of a joint configuration, and becomes a voter when the change completes.</summary>
    Joining = 2,

    /// <summary>Votes only in the old half of a joint configuration, and is removed when the change completes.</summary>
    Leaving = 3,

    /// <summary>Votes only in the old half of a joint configuration, and becomes a learner when the change completes.</summary>
    Demoting = 4,
}

/// <summary>The special properties of a member. The numeric values are stored on disk and sent on the wire, so never renumber them.</summary>
[Flags]
internal enum MemberAttributes : byte
{
    None = 0,

    /// <summary>A permanent learner, which serves reads and is never promoted to voter.</summary>
    ReadOnly = 1,

    /// <summary>A voter that keeps no payloads, and never leads.</summary>
    Witness = 2,

    /// <summary>A learner that the leader promotes when it has caught up, and removes when it makes no progress.</summary>
    Promotable = 4,

    /// <summary>
    /// A learner that was a voter on a data directory that has been lost. The leader promotes it when it has caught up, and never removes it. Requires feature
    /// level 0.5.
    /// </summary>
    Replacing = 8,
}

/// <summary>One member of a configuration.</summary>
/// <param name="Id">The node id.</param>
/// <param name="Role">Whether it votes, and in which half of a joint configuration.</param>
/// <param name="Identity">The identity of the member's data directory, or none if it is not known yet.</param>
/// <param name="Incarnation">The newest incarnation of that directory that a leader has recorded, or none if it is not known yet.</param>
/// <param name="Attributes">The member's special properties.</param>
/// <param name="Address">The address at which peers reach the member, as <c>host:port</c>, or null if the log records none.</param>
internal readonly record struct Member(
    NodeId Id, MembershipRole Role, NodeIdentity Identity = default, Incarnation Incarnation = default, MemberAttributes Attributes = default,
    string? Address = null)
{
    /// <summary>Whether the member votes in the new half of a joint configuration, or is a voter of a configuration that is not joint.</summary>
    public bool IsVoter => Role is MembershipRole.Voter or MembershipRole.Joining;

    /// <inheritdoc cref="MemberAttributes.Witness"/>
    public bool IsWitness => (Attributes & MemberAttributes.Witness) != 0;

    /// <inheritdoc cref="MemberAttributes.Promotable"/>
    public bool IsPromotable => (Attributes & MemberAttributes.Promotable) != 0;

    /// <inheritdoc cref="MemberAttributes.Replacing"/>
    internal bool IsReplacing => (Attributes & MemberAttributes.Replacing) != 0;

    /// <summary>Whether the member votes in the old half of a joint configuration. It is meaningless if the configuration is not joint.</summary>
    public bool WasVoter => Role is MembershipRole.Voter or MembershipRole.Leaving or MembershipRole.Demoting;

    /// <summary>
    /// Returns this member updated from the directory stamp that it has reported. The stamp is adopted if no data directory is known yet, or if it shows a
    /// later incarnation of the known directory.
    /// </summary>
    internal Member WithStamp(in DirectoryStamp stamp) =>
        IsChangedBy(stamp) ? this with { Identity = stamp.Directory, Incarnation = stamp.Incarnation } : this;

    /// <summary>Whether <see cref="WithStamp"/> changes the member.</summary>
    internal bool IsChangedBy(in DirectoryStamp stamp) =>
        Identity.IsNone ? !stamp.Directory.IsNone : stamp.Directory == Identity && stamp.Incarnation.Starts > Incarnation.Starts;

    internal bool IsTransitional => Role is MembershipRole.Joining or MembershipRole.Leaving or MembershipRole.Demoting;
}
