using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Core.Recovery;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>
/// Checks that a leader brings a recovering node up to everything that earlier leaders may have committed (Y1), and that what a recovering node concludes
/// without a leader follows from responses to its recent queries (Y3).
/// </summary>
internal sealed class RecoveryNoticeChecker(RaftNode raft)
{
    /// <summary>The number of queries that count as recent. A response to an older query says nothing about the current state.</summary>
    private const ulong QuestionsRecent = 10;

    private readonly List<(NodeId From, RecoveryNotice Answer)> _responses = [];
    private ulong _question;

    public void OnSent(NodeId target, in RecoveryNotice notice)
    {
        if (notice.Step == RecoveryStep.Target && notice.Last.Term != notice.Term)
            throw new ViolationException($"REC {raft.Id} leads term {notice.Term}, but lets {target} end its recovery at {notice.Last}, before that term");
        if (notice.Step != RecoveryStep.Report) return;
        _question = notice.Id;
        _responses.RemoveAll(received => !IsRecent(received.Answer));
    }

    public void OnReceived(NodeId from, in RecoveryNotice notice)
    {
        if (notice.Step == RecoveryStep.Answer && IsRecent(notice)) _responses.Add((from, notice));
    }

    /// <summary>Checks a conclusion that the node has reached because of a response.</summary>
    public void OnConcluded(RecoveryEvent reported)
    {
        // A node on a stale copy of its directory restarts the numbering of its queries.
        if (reported.Stage is not (RecoveryStage.MajorityLost or RecoveryStage.LossAccepted) || reported.Reason == RecoveryReason.Superseded) return;
        if (Majorities.Agree(raft.Membership, member => member.Id != raft.Id && !HasReported(member.Id, response => response.Reason != RecoveryReason.None)))
            throw Violation(reported, "has not heard that a majority is recovering");
        foreach (Member member in reported.Stage == RecoveryStage.LossAccepted ? raft.Membership.Members : [])
        {
            bool isSound = HasReported(member.Id, response => response is { KnowsLeader: false, Reason: RecoveryReason.None or RecoveryReason.UnsyncedLost });
            if (member.Id != raft.Id && !isSound) throw Violation(reported, $"has not heard that {member.Id} has no leader and no corruption");
        }
    }

    private bool IsRecent(in RecoveryNotice response) => _question - response.Id < QuestionsRecent;

    private bool HasReported(NodeId member, Func<RecoveryNotice, bool> fits) => _responses.Exists(received => received.From == member && fits(received.Answer));

    private ViolationException Violation(RecoveryEvent reported, string why) => new($"REC {raft.Id} concludes {reported.Stage}, but {why}");
}
