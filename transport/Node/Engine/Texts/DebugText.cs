using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Members;

namespace DEngine.Engine.Texts;

/// <summary>Describes a node event for the debug log. The description is null for an event that is not logged there.</summary>
internal static class DebugText
{
    public static string? Of(NodeEvent happened) => happened switch
    {
        RoleChange { To: Role.PreCandidate, Term: var term } =>
            $"Election timeout expired without a message from a leader: requesting pre-votes for term {term + 1}",
        VoteDecided { Refusal: null } vote => $"Granted {Asked(vote)}",
        VoteDecided vote => $"Denied {Asked(vote)}: {vote.Refusal}",
        SteppedDown { Reason: var reason } => $"Stepping down: {reason}",
        AppendRetried retry => $"Node {retry.Peer.Value} is missing entry {retry.Refused}: retrying append_entries from entry {retry.Next}",
        CommandRejected rejected =>
            $"Rejected a write attempt ({rejected.Status}); {rejected.PendingWrites} writes ({rejected.PendingBytes} bytes) are pending",
        AdminRequestHandled { Answer.Status: AdminStatus.Done, Order: var request } => $"Membership request {request}: done",
        AdminRequestHandled { Answer: var response, Order: var request } => $"Membership request {request}: {AdminRequestText.Of(request, response)}",
        _ => null,
    };

    private static string Asked(VoteDecided vote) => $"node {vote.Candidate.Value} a {(vote.IsPreVote ? "pre-vote" : "vote")} for term {vote.Term}";
}
