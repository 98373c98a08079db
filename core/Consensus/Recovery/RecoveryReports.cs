using DEngine.Core.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Recovery;

/// <summary>
/// Collects the reports in which the members describe their own logs to a recovering node (one that may have lost entries that it acknowledged) while
/// there is no leader. If a majority is recovering, no leader can be elected, and the cluster can continue only by accepting the loss and electing
/// the node with the longest remaining log. That log is known only when every member has reported, including the learners (Y3).
/// </summary>
internal sealed class RecoveryReports
{
    /// <summary>
    /// A report is fresh if it responds to one of this many latest requests. A response may still be in transit when the next request is sent.
    /// </summary>
    private const int FreshRequestsMax = 2;

    /// <summary>The number of requests that a node must leave without a response before an accept-loss command gives up its log.</summary>
    private const int MissedRequestsUntilSilent = 10;

    private readonly Dictionary<NodeId, Report> _reports = [];
    private long _firstRequestNumber;

    /// <summary>The number of the latest request for reports, counting from 1, or 0 before the first.</summary>
    public long RequestNumber { get; private set; }

    /// <summary>
    /// Returns the end of the longest log that a voter has reported, because a voter has to lead. A node that would not lead is left out, even if it is a voter
    /// according to this node's log, because that log may lack the newest members.
    /// </summary>
    public LogPosition LongestOfVoters(Membership membership) => FindLongestOfVoters(membership).Last;

    /// <summary>Returns the voter whose log <see cref="LongestOfVoters"/> selects, and the end of that log.</summary>
    public (NodeId Node, LogPosition Last) FindLongestOfVoters(Membership membership) =>
        FindLongest((node, report) => report.MayLead && membership.IsVoter(node));

    /// <summary>What <see cref="FindLongestOfVoters"/> would find after <see cref="GiveUp"/>.</summary>
    public (NodeId Node, LogPosition Last) FindLongestKept(Membership membership)
    {
        (NodeId Node, LogPosition Last) longest = default;
        foreach ((NodeId node, Report report) in _reports)
        {
            if (report.Last > longest.Last && report.MayLead && membership.IsVoter(node) && !IsSilent(report)) longest = (node, report.Last);
        }

        return longest;
    }

    /// <summary>Returns the end of the longest log that any member has reported. A running node holds those entries.</summary>
    public LogPosition LongestOfMembers(Membership membership) => FindLongest((node, _) => membership.IsMember(node)).Last;

    private (NodeId Node, LogPosition Last) FindLongest(Func<NodeId, Report, bool> counts)
    {
        (NodeId Node, LogPosition Last) longest = default;
        foreach ((NodeId node, Report report) in _reports)
        {
            if (report.Held > longest.Last && counts(node, report)) longest = (node, report.Held);
        }

        return longest;
    }

    /// <summary>Discards all reports. They are obsolete once there is a leader.</summary>
    public void Clear()
    {
        _reports.Clear();
        _firstRequestNumber = RequestNumber;
    }

    /// <summary>
    /// Finds the longest log that an accept-loss command would give up without naming its node. That is the log of a member that has long been silent or would
    /// not lead, if it is longer than all remaining logs. Otherwise it is the log of a member that has not reported yet, whose length is unknown. The result
    /// has no node if there is no such log.
    /// </summary>
    public (NodeId Node, LogPosition Last) FindGivenUp(Membership membership, ReadOnlySpan<NodeId> named)
    {
        LogPosition kept = LogPosition.Origin;
        (NodeId Node, LogPosition Last) longest = default;
        foreach ((NodeId node, Report report) in _reports)
        {
            if (report.MayLead && membership.IsVoter(node) && !IsSilent(report)) kept = report.Last > kept ? report.Last : kept;
            else if (report.Last > longest.Last && membership.IsMember(node) && !named.Contains(node)) longest = (node, report.Last);
        }

        if (longest.Last > kept) return longest;
        foreach (ref readonly Member member in membership.Members)
        {
            if (!_reports.ContainsKey(member.Id) && !named.Contains(member.Id)) return (member.Id, LogPosition.Origin);
        }

        return default;
    }

    /// <summary>
    /// Gives up, on an operator's command, the logs of nodes that have long been silent, because their disks may be gone. It also gives up the entries that
    /// were lost to corruption.
    /// </summary>
    public void GiveUp()
    {
        foreach ((NodeId node, Report report) in _reports)
        {
            if (IsSilent(report)) _reports.Remove(node);
            else _reports[node] = report with { Held = report.Last };
        }
    }

    /// <summary>Starts a new request for reports from all members.</summary>
    public void BeginRequest() => RequestNumber++;

    /// <summary>
    /// Records a member's response to a request, unless it has already responded to a later one. If the member reports a corrupted log that is
    /// shorter than before, the earlier end of its log is remembered too, because only an operator may give up entries that were lost to corruption
    /// (Y3).
    /// </summary>
    public void Add(NodeId node, long requestNumber, in RecoveryNotice notice)
    {
        if (requestNumber > RequestNumber || (_reports.TryGetValue(node, out Report known) && known.Question > requestNumber)) return;
        LogPosition held = notice.Reason == RecoveryReason.Damaged && known.Held > notice.Last ? known.Held : notice.Last;
        _reports[node] = new Report(requestNumber, notice.Last, held, notice.Reason, notice.KnowsLeader, notice.MayLead);
    }

    /// <summary>
    /// Whether the latest reports show a quorum that has lost nothing and has empty logs, which means that nothing was ever committed. This node must
    /// then end its recovery without a leader, because a cluster that was still being formed needs its vote to elect the first one.
    /// </summary>
    public bool IsNothingCommitted(Membership membership) => membership.IsQuorum(
        voter => _reports.TryGetValue(voter, out Report report) && IsFresh(report) && !report.KnowsLeader && report.Reason == RecoveryReason.None
            && report.Last == LogPosition.Origin);

    /// <summary>Whether the latest reports show so many recovering voters that the others are not a quorum.</summary>
    public bool IsMajorityLost(Membership membership)
    {
        foreach ((NodeId voter, Report report) in _reports)
        {
            if (report.KnowsLeader && IsFresh(report) && membership.IsVoter(voter)) return false;
        }

        return !membership.IsQuorum(voter => !(_reports.TryGetValue(voter, out Report report) && IsFresh(report) && report.Reason != RecoveryReason.None));
    }

    /// <summary>
    /// Whether every member, including the learners, has reported recently, none knows a leader, and those that are recovering have lost only the ends of their
    /// logs. Corruption may be repairable from other nodes' copies, so only an operator may give up corrupted entries.
    /// </summary>
    public bool IsComplete(Membership membership)
    {
        foreach (ref readonly Member member in membership.Members)
        {
            bool isKnown = _reports.TryGetValue(member.Id, out Report report) && IsFresh(report);
            if (!isKnown || report.KnowsLeader || report.Reason is RecoveryReason.Damaged or RecoveryReason.Superseded) return false;
        }

        return true;
    }

    /// <summary>
    /// Returns the members that have long been silent, if no leader can be elected without them because the voters that respond and have lost nothing are not a
    /// quorum. The result is empty if there are no such members, or if it is too early to tell.
    /// </summary>
    public NodeId[] FindMissing(Membership membership)
    {
        if (RequestNumber - _firstRequestNumber < MissedRequestsUntilSilent) return [];
        if (membership.IsQuorum(voter => HasResponded(voter, out RecoveryReason reason) && reason == RecoveryReason.None)) return [];
        bool needsLearners = IsMajorityLost(membership);
        List<NodeId> missing = [];
        foreach (ref readonly Member member in membership.Members)
        {
            if ((needsLearners || member.IsVoter) && !HasResponded(member.Id, out _)) missing.Add(member.Id);
        }

        return [.. missing];
    }

    /// <summary>
    /// Returns the members that have long been silent and whose logs end after <paramref name="last"/>. A node that has accepted a loss waits for one of them
    /// to lead.
    /// </summary>
    public NodeId[] FindMissingBeyond(LogPosition last, Membership membership) =>
        [.. _reports.Where(notice => notice.Value.Held > last && IsSilent(notice.Value) && membership.IsMember(notice.Key))
            .Select(notice => notice.Key).Order()];

    private bool HasResponded(NodeId node, out RecoveryReason reason)
    {
        bool isKnown = _reports.TryGetValue(node, out Report report);
        reason = report.Reason;
        return isKnown && !IsSilent(report);
    }

    private bool IsSilent(in Report report) => report.Question <= RequestNumber - MissedRequestsUntilSilent;

    private bool IsFresh(in Report report) => report.Question > RequestNumber - FreshRequestsMax;

    private readonly record struct Report(long Question, LogPosition Last, LogPosition Held, RecoveryReason Reason, bool KnowsLeader, bool MayLead);
}
