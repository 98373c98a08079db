using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Core.Recovery;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants.Conduct;

namespace DEngine.Simulation.Invariants.Exchanges;

/// <summary>
/// What a recovering node concludes without a leader follows from answers to its last two questions. It calls a member missing after ten questions that this
/// has not answered (Y3).
/// </summary>
internal sealed class PollChecker(RaftNode raft)
{
    private const ulong QuestionsFresh = 2;
    private const ulong QuestionsSilent = 10;

    private readonly List<(NodeId From, RecoveryNotice Answer, bool IsValid)> _answers = [];
    private ulong _question;
    private ulong _count;

    public void OnAsked(ulong question)
    {
        if (question == _question) return;
        (_question, _count) = (question, _count + 1);
        _answers.RemoveAll(heard => _question - heard.Answer.Id >= QuestionsSilent);
    }

    public void OnAnswer(in Heard heard, in RecoveryNotice answer) =>
        _answers.Add((heard.From, answer, heard.IsValid && raft.Membership.IdentityOf(heard.From) == answer.Sender));

    /// <summary>An answer has led the node to this.</summary>
    public void OnConcluded(RecoveryEvent told)
    {
        // An older image numbers its questions anew.
        if (told.Stage is not (RecoveryStage.MajorityLost or RecoveryStage.LossAccepted) || told.Reason == RecoveryReason.Superseded) return;
        if (Majorities.Agree(raft.Membership, member => member.Id != raft.Id && !HasSaid(member.Id, answer => answer.Reason != RecoveryReason.None)))
            throw Untrue(told, "has not heard that a majority is recovering");
        foreach (Member member in told.Stage == RecoveryStage.LossAccepted ? raft.Membership.Members : [])
        {
            bool isSound = HasSaid(member.Id, answer => answer is { KnowsLeader: false, Reason: RecoveryReason.None or RecoveryReason.UnsyncedLost });
            if (member.Id != raft.Id && !isSound) throw Untrue(told, $"has not heard that {member.Id} is without leader and damage");
        }
    }

    /// <summary>After a question.</summary>
    public void JudgeMissing()
    {
        if (raft.Recovery == RecoveryReason.Superseded || raft.Counts) return;
        foreach (NodeId missing in raft.MissingMembers)
        {
            if (_count < QuestionsSilent || _answers.Exists(heard => heard.From == missing && heard.IsValid && _question - heard.Answer.Id < QuestionsSilent))
                throw new ViolationException($"TOLD {raft.Id} calls {missing} missing, which has not been silent for {QuestionsSilent} questions");
        }
    }

    private bool HasSaid(NodeId member, Func<RecoveryNotice, bool> fits) =>
        _answers.Exists(heard => heard.From == member && _question - heard.Answer.Id < QuestionsFresh && fits(heard.Answer));

    private ViolationException Untrue(RecoveryEvent told, string why) => new($"REC {raft.Id} concludes {told.Stage}, and {why}");
}
