using DEngine.Core.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.PropertyTests.Recovery;

/// <summary>
/// A model of what a recovering node learns by polling the other members about their logs. Each round of the poll is a "question". The model
/// keeps the responses since the node last had a leader, and derives from them what docs/operating/recovery.md prescribes (Y3).
/// </summary>
/// <param name="members">The members according to the node's log.</param>
/// <param name="own">Returns the node's own current state.</param>
internal sealed class PollRecord(Member[] members, Func<RecoveryNotice> own)
{
    private const int FreshQuestions = 2;
    private const int SilentQuestions = 10;

    private readonly List<PollResponse>[] _responses = Array.ConvertAll(members, _ => new List<PollResponse>());
    private long _askedBeforeLeader;

    /// <summary>How many questions the node has asked.</summary>
    public long Asked { get; set; }

    /// <summary>Each member with its newest response.</summary>
    public MemberStatus[] Statuses()
    {
        var standings = new MemberStatus[members.Length];
        for (int i = 0; i < members.Length; i++)
        {
            List<PollResponse> responses = members[i].Id == LoneNode.Self ? [new PollResponse(Asked, own())] : _responses[i];

            // What a node held before its disk was corrupted still counts.
            LogPosition held = responses.Skip(responses.FindLastIndex(response => response.Notice.Reason != RecoveryReason.Damaged))
                .Select(response => response.Notice.Last)
                .DefaultIfEmpty().Max();
            standings[i] = responses is [.., var newest]
                ? new MemberStatus(members[i], Asked - newest.Question, newest.Notice, held)
                : new MemberStatus(members[i]);
        }

        return standings;
    }

    public void Add(NodeId from, long question, RecoveryNotice reported)
    {
        int at = Array.FindIndex(members, member => member.Id == from);
        if (at >= 0 && question <= Asked && _responses[at].TrueForAll(earlier => earlier.Question <= question))
            _responses[at].Add(new PollResponse(question, reported));
    }

    public void OnLeader()
    {
        foreach (List<PollResponse> responses in _responses) responses.Clear();
        _askedBeforeLeader = Asked;
    }

    /// <summary>Applies an accept-loss request, which gives up the logs of silent nodes and the entries lost to corruption.</summary>
    public void OnAdminRequest()
    {
        foreach (List<PollResponse> responses in _responses)
        {
            if (responses is [.., var newest]) responses.RemoveRange(0, Asked - newest.Question < SilentQuestions ? responses.Count - 1 : responses.Count);
        }
    }

    public static LogPosition Longest(IEnumerable<MemberStatus> of) => of.Select(status => status.Held).DefaultIfEmpty().Max();

    public static bool IsQuorum(MemberStatus[] all, Func<MemberStatus, bool> agrees) =>
        all.Count(status => status.Member.IsVoter && agrees(status)) * 2 > all.Count(status => status.Member.IsVoter);

    public static bool IsMajorityLost(MemberStatus[] all) =>
        !all.Any(status => status is { IsFresh: true, Member.IsVoter: true, Notice.KnowsLeader: true })
        && !IsQuorum(all, status => !status.IsFresh || status.Notice.Reason == RecoveryReason.None);

    /// <summary>The members that a node is waiting for while it does not count toward a quorum.</summary>
    public NodeId[] Missing(MemberStatus[] all)
    {
        if (Asked - _askedBeforeLeader < SilentQuestions) return [];
        if (IsQuorum(all, status => status is { IsResponding: true, Notice.Reason: RecoveryReason.None })) return [];
        return [.. all.Where(status => !status.IsResponding && (status.Member.IsVoter || IsMajorityLost(all))).Select(status => status.Member.Id)];
    }

    /// <param name="Member">The member.</param>
    /// <param name="Age">The number of questions asked since the one the member last responded to, or null if it has not responded.</param>
    /// <param name="Notice">The member's newest response.</param>
    /// <param name="Held">The end of the part of the member's log that the nodes may not give up on their own.</param>
    public sealed record MemberStatus(Member Member, long? Age = null, RecoveryNotice Notice = default, LogPosition Held = default)
    {
        public bool IsFresh => Age < FreshQuestions;

        public bool HasNoLeader => IsFresh && !Notice.KnowsLeader;

        public bool IsResponding => Age < SilentQuestions;

        public bool MayLead => Member.IsVoter && Notice.MayLead;
    }

    private sealed record PollResponse(long Question, RecoveryNotice Notice);
}
