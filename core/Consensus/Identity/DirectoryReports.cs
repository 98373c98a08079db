using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Identity;

/// <summary>
/// What peers have reported against this node's data directory (Z4): that the cluster knows this node by another directory, or that they have seen a later
/// incarnation of this one. A single peer's report never disables a directory permanently (M2).
/// </summary>
internal sealed class DirectoryReports
{
    private IdentityNotice _exclusion;
    private NodeId _staleCopyReportedBy;
    private DirectoryStatus _reported;

    /// <summary>
    /// The data directory that the cluster knows this node by instead. It is none if the node is not a member, or if nothing has been reported.
    /// </summary>
    public NodeIdentity KnownInstead => _exclusion.Known;

    /// <summary>
    /// Whether a member has reported that this data directory is not a member's, and the report has not been withdrawn. Any appended entry may make it
    /// obsolete.
    /// </summary>
    public bool HasExclusion => _exclusion.At != LogPosition.Origin;

    /// <summary>
    /// Whether a report that this data directory is not a member's still applies: it is based on an entry that this node lacks, or this node's own log does not
    /// list the node as a member. It stops applying when the log has reached that entry and lists the node, or when a leader that knows this directory
    /// replicates to it.
    /// </summary>
    /// <param name="last">The end of this node's log.</param>
    /// <param name="isMember">Whether that log lists this node as a member.</param>
    public bool IsExcluded(LogPosition last, bool isMember) => HasExclusion && (_exclusion.At > last || !isMember);

    /// <summary>Records a member's report that this data directory does not belong to any member.</summary>
    public void OnExcluded(in IdentityNotice notice) => _exclusion = notice;

    /// <summary>
    /// Drops the report that this data directory is not a member's. A leader that knows the directory has replicated to it, so the reporting node was out of
    /// date or wrong.
    /// </summary>
    /// <returns>Whether there was such a report.</returns>
    public bool Withdraw()
    {
        bool isExcluded = HasExclusion;
        _exclusion = default;
        return isExcluded;
    }

    /// <summary>Records the first peer since startup that has reported a later incarnation of this data directory.</summary>
    public void OnStaleCopy(NodeId from)
    {
        Invariant.Holds(_staleCopyReportedBy.IsNone, "a directory is marked as a stale copy only once", _staleCopyReportedBy, from);
        Invariant.Holds(!from.IsNone, "a report comes from a node");
        _staleCopyReportedBy = from;
    }

    /// <summary>
    /// Returns true when a second, different peer reports a later incarnation. It does so only once, because persisting the verdict uses disk space that is
    /// reserved for the log's bookkeeping records (D7). A verdict that was loaded at startup needs no confirmation.
    /// </summary>
    public bool TryConfirm(NodeId from)
    {
        bool confirms = !_staleCopyReportedBy.IsNone && _staleCopyReportedBy != from;
        if (confirms) _staleCopyReportedBy = NodeId.None;
        return confirms;
    }

    /// <summary>Records that a standing is being reported. Returns false if it is the one that was reported last.</summary>
    public bool TryMarkReported(DirectoryStatus standing)
    {
        bool isNews = standing != _reported;
        _reported = standing;
        return isNews;
    }
}
