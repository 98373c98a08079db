using System.ComponentModel;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Output;

/// <summary>Why a node has decided as it has: for the debug log. Nothing acts on it.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract record Explanation : NodeEvent;

/// <summary>A candidate has been answered.</summary>
/// <param name="Candidate">It has asked.</param>
/// <param name="Term">For this term.</param>
/// <param name="IsPreVote">Only whether it would get the vote.</param>
/// <param name="Refusal">Why not; null: granted.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record VoteAnswered(NodeId Candidate, long Term, bool IsPreVote, string? Refusal) : Explanation;

/// <summary>A leader steps down by itself.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record SteppedDown(string Reason) : Explanation;

/// <summary>A peer lacks what precedes the entries that it was sent, and is sent those from <paramref name="Next"/> on.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record AppendRetried(NodeId Peer, long Refused, long Next) : Explanation;

/// <summary>An attempt at a command was refused while so much waited. Told once in an election timeout.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record CommandRefused(CommandStatus Status, int PendingWrites, long PendingBytes) : Explanation;

/// <summary>A leader has answered an order, such as a node's own to join, otherwise than the time before.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record OrderAnswered(MemberOrder Order, OrderAnswer Answer) : Explanation;
