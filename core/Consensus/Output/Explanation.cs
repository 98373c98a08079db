using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Output;

/// <summary>An event that explains a node's decision in the debug log. No code acts on it.</summary>
internal abstract record Explanation : NodeEvent;

/// <summary>Reports that this node has responded to a request for a vote or a pre-vote.</summary>
/// <param name="Candidate">The node that asked for the vote.</param>
/// <param name="Term">The term that the candidate wants to win.</param>
/// <param name="IsPreVote">Whether the request was for a pre-vote.</param>
/// <param name="Refusal">Why the vote was denied, or null if it was granted.</param>
internal sealed record VoteDecided(NodeId Candidate, long Term, bool IsPreVote, string? Refusal) : Explanation;

/// <summary>A leader steps down by itself.</summary>
internal sealed record SteppedDown(string Reason) : Explanation;

/// <summary>Reports that a peer lacks the entry that precedes those that it was sent, so the leader retries from index <paramref name="Next"/>.</summary>
internal sealed record AppendRetried(NodeId Peer, long Refused, long Next) : Explanation;

/// <summary>
/// Reports that an attempt at a command was rejected, and how many writes and bytes were pending. It is reported at most once per election timeout.
/// </summary>
internal sealed record CommandRejected(CommandStatus Status, int PendingWrites, long PendingBytes) : Explanation;

/// <summary>
/// Reports that this node, as leader, has responded to an admin request, such as a node's own request to join, with a different status than the previous time.
/// </summary>
internal sealed record AdminRequestHandled(AdminRequest Order, AdminResponse Answer) : Explanation;
