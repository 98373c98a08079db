using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Simulation.Invariants.Conduct;

/// <summary>
/// Checks that a node votes only for a candidate that may win, never votes against a leader that it still hears from (R3), and rejects no candidate without a
/// reason. A lease depends only on votes, so a follower may grant a pre-vote early.
/// </summary>
internal sealed class VoteChecker(RaftNode raft, CampaignChecker campaigns)
{
    /// <param name="heard">A request for a vote or a pre-vote.</param>
    /// <param name="before">The node's state before the request.</param>
    /// <param name="told">The response that the node reports having given, or null if it gave none.</param>
    /// <param name="now">The current time, by the node's clock.</param>
    public void OnRequest(in ReceivedFrame heard, in RoleState before, VoteAnswered? told, TimeSpan now)
    {
        bool isPreVote = heard.Kind == MessageKind.PreVoteRequest;
        (LogPosition last, NodeIdentity voter, bool isInvited) = Read(heard);
        bool isRepeated = !isPreVote && heard.Term == before.Term && before.VotedFor == heard.From;
        bool mayProtect = !isInvited && !isRepeated && campaigns.MayProtect(before, now);
        if (told is null)
        {
            if (!heard.IsValid || mayProtect) return;
            throw new ViolationException($"WAIT {raft.Id} hears from no leader, but ignores the {heard.Kind} of {heard.From}");
        }

        if ((told.Candidate, told.Term, told.IsPreVote) != (heard.From, heard.Term, isPreVote))
            throw new ViolationException($"TOLD {raft.Id} reports {told} for a {heard.Kind} of {heard.From} for term {heard.Term}");
        if (told.Refusal is not { } rejection)
        {
            bool disturbs = isPreVote ? before.Role == Role.Leader : !isInvited && !isRepeated && campaigns.MustProtect(before, now);
            if (disturbs || heard.Term < before.Term || last < raft.Log.Last || !raft.Counts)
                throw new ViolationException($"TERM {raft.Id} grants the {heard.Kind} of {heard.From} for term {heard.Term}, which cannot win or disturbs a leader");
            return;
        }

        bool isTaken = heard.Term == before.Term && (before.VotedFor.IsNone ? !before.Leader.IsNone : before.VotedFor != heard.From);
        bool hasReason = heard.Term < before.Term || !raft.Counts || mayProtect || last < raft.Log.Last || raft.IsRecovering || isTaken || voter != raft.Identity;

        // A node that is waiting for its disk could not yet vote in a later term.
        hasReason |= isPreVote && heard.Term > before.Term && (raft.DurableTicket < raft.LastTicket || !raft.Effects.Persist.IsEmpty);
        if (!hasReason)
            throw new ViolationException($"WAIT {raft.Id} rejects the {heard.Kind} of {heard.From} for term {heard.Term} without a valid reason: '{rejection}'");
    }

    private static (LogPosition Last, NodeIdentity Voter, bool IsInvited) Read(in ReceivedFrame heard)
    {
        if (heard.Kind == MessageKind.PreVoteRequest && heard.As<PreVoteRequest>() is var question) return (question.LastLog, question.Voter, false);
        VoteRequest request = heard.As<VoteRequest>();
        return (request.LastLog, request.Voter, request.LeadershipTransfer);
    }
}
