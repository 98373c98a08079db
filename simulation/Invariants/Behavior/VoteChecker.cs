using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>
/// Checks that a node votes only for a candidate that may win, never votes against a leader that it still hears from (R3), and rejects no candidate without a
/// reason. A lease depends only on votes, so a follower may grant a pre-vote early.
/// </summary>
internal sealed class VoteChecker(RaftNode raft, CampaignChecker campaigns)
{
    /// <param name="received">A request for a vote or a pre-vote.</param>
    /// <param name="before">The node's state before the request.</param>
    /// <param name="reported">The response that the node reports having given, or null if it gave none.</param>
    /// <param name="now">The current time, by the node's clock.</param>
    public void OnRequest(in ReceivedFrame received, in RoleState before, VoteDecided? reported, TimeSpan now)
    {
        bool isPreVote = received.Kind == MessageKind.PreVoteRequest;
        (LogPosition last, NodeIdentity voter, bool isInvited) = Read(received);
        bool isRepeated = !isPreVote && received.Term == before.Term && before.VotedFor == received.From;
        bool mayProtect = !isInvited && !isRepeated && campaigns.MayProtectLeader(before, now);
        if (reported is null)
        {
            if (!received.IsValid || mayProtect) return;
            throw new ViolationException($"WAIT {raft.Id} hears from no leader, but ignores the {received.Kind} of {received.From}");
        }

        if ((reported.Candidate, reported.Term, reported.IsPreVote) != (received.From, received.Term, isPreVote))
            throw new ViolationException($"TOLD {raft.Id} reports {reported} for a {received.Kind} of {received.From} for term {received.Term}");
        if (reported.Refusal is not { } rejection)
        {
            bool disturbs = isPreVote ? before.Role == Role.Leader : !isInvited && !isRepeated && campaigns.MustProtectLeader(before, now);
            if (disturbs || received.Term < before.Term || last < raft.Log.Last || !raft.Counts)
                throw new ViolationException(
                    $"TERM {raft.Id} grants the {received.Kind} of {received.From} for term {received.Term}, which cannot win or disturbs a leader");
            return;
        }

        bool isTaken = received.Term == before.Term && (before.VotedFor.IsNone ? !before.Leader.IsNone : before.VotedFor != received.From);
        bool hasReason = received.Term < before.Term || !raft.Counts || mayProtect
            || last < raft.Log.Last || raft.IsRecovering || isTaken || voter != raft.Identity;

        // A node that is waiting for its disk could not yet vote in a later term.
        hasReason |= isPreVote && received.Term > before.Term && (raft.DurableTicket < raft.LastTicket || !raft.Effects.Persist.IsEmpty);
        if (!hasReason)
            throw new ViolationException(
                $"WAIT {raft.Id} rejects the {received.Kind} of {received.From} for term {received.Term} without a valid reason: '{rejection}'");
    }

    private static (LogPosition Last, NodeIdentity Voter, bool IsInvited) Read(in ReceivedFrame received)
    {
        if (received.Kind == MessageKind.PreVoteRequest && received.As<PreVoteRequest>() is var question) return (question.LastLog, question.Voter, false);
        VoteRequest request = received.As<VoteRequest>();
        return (request.LastLog, request.Voter, request.LeadershipTransfer);
    }
}
