using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Simulation.Invariants.Conduct;

/// <summary>A candidate is refused if there is a reason and only then, and the reason that the node gives for it is one that holds.</summary>
internal sealed class VoteChecker(RaftNode raft, CampaignChecker campaigns)
{
    /// <param name="heard">A request for a vote or a pre-vote.</param>
    /// <param name="before">The node before it.</param>
    /// <param name="told">What the node says that it has answered; null: nothing.</param>
    /// <param name="now">By the node's clock.</param>
    public void OnRequest(in Heard heard, in Stance before, VoteAnswered? told, TimeSpan now)
    {
        bool isPreVote = heard.Kind == MessageKind.PreVoteRequest;
        (LogPosition last, NodeIdentity voter, bool isInvited) = Read(heard);
        bool isRepeated = !isPreVote && heard.Term == before.Term && before.VotedFor == heard.From;
        bool mayProtect = !isInvited && !isRepeated && campaigns.MayProtect(before, now);
        if (told is null)
        {
            bool mayIgnore = !heard.IsValid || (!isPreVote && heard.Term > before.Term && mayProtect);
            if (mayIgnore) return;
            throw new ViolationException($"TOLD {raft.Id} does not say what it answers to the {heard.Kind} of {heard.From}");
        }

        if ((told.Candidate, told.Term, told.IsPreVote) != (heard.From, heard.Term, isPreVote))
            throw new ViolationException($"TOLD {raft.Id} tells {told} of a {heard.Kind} of {heard.From} for term {heard.Term}");
        if (told.Refusal is not { } refusal)
        {
            bool disturbs = !isInvited && !isRepeated && campaigns.MustProtect(before, now);
            if (disturbs || heard.Term < before.Term || last < raft.Log.Last || !raft.Counts)
                throw new ViolationException($"TERM {raft.Id} grants the {heard.Kind} of {heard.From} for term {heard.Term}, which cannot win or disturbs a leader");
            if (!isPreVote) campaigns.OnVoted(now);
            return;
        }

        bool isTaken = heard.Term == before.Term && (before.VotedFor.IsNone ? !before.Leader.IsNone : before.VotedFor != heard.From);
        bool Says(string words) => refusal.Contains(words, StringComparison.Ordinal);
        bool isTrue = (Says("term is over") && heard.Term < before.Term)
            || (Says("does not count") && !raft.Counts)
            || (Says("heard a leader") && mayProtect)
            || (Says("log is behind") && (last < raft.Log.Last || raft.IsRecovering))
            || (Says("given already") && (isTaken || voter != raft.Identity));
        if (!isTrue) throw new ViolationException($"TOLD {raft.Id} refuses the {heard.Kind} of {heard.From} for term {heard.Term}, and it is not so that {refusal}");
    }

    private static (LogPosition Last, NodeIdentity Voter, bool IsInvited) Read(in Heard heard)
    {
        if (heard.Kind == MessageKind.PreVoteRequest && heard.As<PreVoteRequest>() is var question) return (question.LastLog, question.Voter, false);
        VoteRequest request = heard.As<VoteRequest>();
        return (request.LastLog, request.Voter, request.LeadershipTransfer);
    }
}
