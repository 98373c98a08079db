using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Core.Recovery;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Invariants.Conduct;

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
        _responses.RemoveAll(heard => !IsRecent(heard.Answer));
    }

    public void OnHeard(NodeId from, in RecoveryNotice notice)
    {
        if (notice.Step == RecoveryStep.Answer && IsRecent(notice)) _responses.Add((from, notice));
    }

    /// <summary>Checks a conclusion that the node has reached because of a response.</summary>
    public void OnConcluded(RecoveryEvent told)
    {
        // A node on a stale copy of its directory restarts the numbering of its queries.
        if (told.Stage is not (RecoveryStage.MajorityLost or RecoveryStage.LossAccepted) || told.Reason == RecoveryReason.Superseded) return;
        if (Majorities.Agree(raft.Membership, member => member.Id != raft.Id && !HasSaid(member.Id, response => response.Reason != RecoveryReason.None)))
            throw Untrue(told, "has not heard that a majority is recovering");
        foreach (Member member in told.Stage == RecoveryStage.LossAccepted ? raft.Membership.Members : [])
        {
            bool isSound = HasSaid(member.Id, response => response is { KnowsLeader: false, Reason: RecoveryReason.None or RecoveryReason.UnsyncedLost });
            if (member.Id != raft.Id && !isSound) throw Untrue(told, $"has not heard that {member.Id} has no leader and no corruption");
        }
    }

    private bool IsRecent(in RecoveryNotice response) => _question - response.Id < QuestionsRecent;

    private bool HasSaid(NodeId member, Func<RecoveryNotice, bool> fits) => _responses.Exists(heard => heard.From == member && fits(heard.Answer));

    private ViolationException Untrue(RecoveryEvent told, string why) => new($"REC {raft.Id} concludes {told.Stage}, but {why}");
}
