using DEngine.Protocol.Primitives;

namespace DEngine.Core.Output;

/// <summary>The kinds of message that no correct node sends, as far as the receiver can tell from its own state.</summary>
internal enum ImpossibleMessage : byte
{
    /// <summary>The peer acts as the leader of a term that another node leads. The known value is that other node.</summary>
    SecondLeader = 0,

    /// <summary>
    /// The peer, as leader, changes or denies an entry that it sent in the same term. The known value is the index up to which the two logs match.
    /// </summary>
    ChangedEntry = 1,

    /// <summary>A configuration entry cannot be read. The claimed value is its index.</summary>
    UnreadableMembers = 2,

    /// <summary>The peer confirms a round that this leader has not started. The known value is the last round that was started.</summary>
    UnstartedRound = 3,

    /// <summary>The peer acknowledges or rejects an entry that this leader has not created. The known value is the last index of this leader's log.</summary>
    UnmadeEntry = 4,

    /// <summary>The peer responds to a request that was sent to another node. The known value is that other node.</summary>
    StolenAnswer = 5,
}

/// <summary>Reports that a peer has sent a message that no correct node sends. The frame was rejected, and the peer should be investigated (M2).</summary>
/// <param name="From">The peer.</param>
/// <param name="Word">The kind of violation.</param>
/// <param name="Said">The claimed value: the term, index, round or node that the peer has named.</param>
/// <param name="Known">The known value: what this node knows instead.</param>
internal sealed record RejectedMessage(NodeId From, ImpossibleMessage Word, long Said, long Known) : NodeEvent;
