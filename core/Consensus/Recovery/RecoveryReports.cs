using DEngine.Core.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Recovery;

/// <summary>
/// What the members have said of themselves while there was no leader, to a node that is recovering. A majority that is recovering can elect no leader; only
/// when every member has spoken, learners too, is it known which log is the longest that is left (Y3).
/// </summary>
internal sealed class RecoveryReports
{
    /// <summary>How many questions back an answer counts: one may be under way for longer than the next takes to be asked.</summary>
    private const int QuestionsBack = 2;

    /// <summary>How many questions a node leaves unanswered before an operator's order gives up its log.</summary>
    private const int QuestionsUnanswered = 10;

    private readonly Dictionary<NodeId, Report> _reports = [];
    private long _firstQuestion;

    /// <summary>The latest question, counting from 1; 0: none has been asked.</summary>
    public long Question { get; private set; }

    /// <summary>
    /// Where the longest log of a voter ends that has been reported: one of them is to lead. A node that would not lead is left out, even if it is a
    /// voter by this node's log, because that log may lack the newest members.
    /// </summary>
    public LogPosition LongestOfVoters(Membership membership) => FindLongestOfVoters(membership).Last;

    /// <summary>The voter with that log.</summary>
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

    /// <summary>Where the longest log of any member ends that has been reported: a running node holds that much.</summary>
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

    /// <summary>There is a leader: what was said before says nothing any more.</summary>
    public void Clear()
    {
        _reports.Clear();
        _firstQuestion = Question;
    }

    /// <summary>
    /// The longest log that an operator's order would give up without naming its node: of a member that has long been silent or would not lead, and longer than
    /// any of the others; or that of a member which has said nothing yet, whose length is not known. No node: there is none.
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

    /// <summary>An operator gives up the logs of those that have not answered for long, for their disks may be gone; and what damage has taken.</summary>
    public void GiveUp()
    {
        foreach ((NodeId node, Report report) in _reports)
        {
            if (IsSilent(report)) _reports.Remove(node);
            else _reports[node] = report with { Held = report.Last };
        }
    }

    /// <summary>All members are asked anew.</summary>
    public void Ask() => Question++;

    /// <summary>
    /// A member has answered a question. What was said before it was asked, in whatever life, says nothing about now; but what it held before its disk was
    /// damaged is not given up by the nodes themselves (Y3).
    /// </summary>
    public void Add(NodeId node, long question, in RecoveryNotice said)
    {
        if (question > Question || (_reports.TryGetValue(node, out Report known) && known.Question > question)) return;
        LogPosition held = said.Reason == RecoveryReason.Damaged && known.Held > said.Last ? known.Held : said.Last;
        _reports[node] = new Report(question, said.Last, held, said.Reason, said.KnowsLeader, said.MayLead);
    }

    /// <summary>
    /// Whether a quorum that has lost nothing holds nothing, by their latest answers: then nothing was ever committed. In a cluster that was being formed they
    /// cannot go on without this node, nor it without them.
    /// </summary>
    public bool IsNothingCommitted(Membership membership) => membership.IsQuorum(
        voter => _reports.TryGetValue(voter, out Report report) && IsFresh(report) && !report.KnowsLeader && report.Reason == RecoveryReason.None
            && report.Last == LogPosition.Origin);

    /// <summary>Whether so many are recovering, by their latest answers, that the others are no quorum.</summary>
    public bool IsMajorityLost(Membership membership)
    {
        foreach ((NodeId voter, Report report) in _reports)
        {
            if (report.KnowsLeader && IsFresh(report) && membership.IsVoter(voter)) return false;
        }

        return !membership.IsQuorum(voter => !(_reports.TryGetValue(voter, out Report report) && IsFresh(report) && report.Reason != RecoveryReason.None));
    }

    /// <summary>
    /// Whether every member has answered lately, learners too, none knows a leader, and those that are recovering have lost no more than their logs' ends:
    /// damage may be mended from what others hold, so it is for an operator to give up on it.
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
    /// Members that have long been silent, and without which no leader can be elected: those that answer, and have lost nothing, are no quorum. Empty: there
    /// is none, or it is too early to tell.
    /// </summary>
    public NodeId[] FindMissing(Membership membership)
    {
        if (Question - _firstQuestion < QuestionsUnanswered) return [];
        if (membership.IsQuorum(voter => Answers(voter, out RecoveryReason reason) && reason == RecoveryReason.None)) return [];
        bool needsLearners = IsMajorityLost(membership);
        List<NodeId> missing = [];
        foreach (ref readonly Member member in membership.Members)
        {
            if ((needsLearners || member.IsVoter) && !Answers(member.Id, out _)) missing.Add(member.Id);
        }

        return [.. missing];
    }

    /// <summary>Members that have long been silent, and hold more than a node that has accepted a loss: it waits for one of them to lead.</summary>
    public NodeId[] FindMissingBeyond(LogPosition last, Membership membership) =>
        [.. _reports.Where(said => said.Value.Held > last && IsSilent(said.Value) && membership.IsMember(said.Key)).Select(said => said.Key).Order()];

    private bool Answers(NodeId node, out RecoveryReason reason)
    {
        bool isKnown = _reports.TryGetValue(node, out Report report);
        reason = report.Reason;
        return isKnown && !IsSilent(report);
    }

    private bool IsSilent(in Report report) => report.Question <= Question - QuestionsUnanswered;

    private bool IsFresh(in Report report) => report.Question > Question - QuestionsBack;

    private readonly record struct Report(long Question, LogPosition Last, LogPosition Held, RecoveryReason Reason, bool KnowsLeader, bool MayLead);
}
