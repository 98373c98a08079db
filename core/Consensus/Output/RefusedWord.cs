using System.ComponentModel;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Output;

/// <summary>What no correct node says, as far as its receiver can tell by what it knows itself.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum ImpossibleWord : byte
{
    /// <summary>It speaks as the leader of a term that another node leads; known: that node.</summary>
    SecondLeader = 0,

    /// <summary>As leader it changes or denies what it has given in the same term; known: up to where the two logs agree.</summary>
    ChangedEntry = 1,

    /// <summary>An entry with the members cannot be read; said: its index.</summary>
    UnreadableMembers = 2,

    /// <summary>It confirms a round that this leader has not started; known: the last one that was.</summary>
    UnstartedRound = 3,

    /// <summary>It acknowledges or refuses an entry of this leader's that there is none of; known: where this leader's log ends.</summary>
    UnmadeEntry = 4,

    /// <summary>It answers what another node was asked; known: that node.</summary>
    StolenAnswer = 5,
}

/// <summary>A peer has said what no correct node says: the frame was refused, and that peer is to be looked at (M2).</summary>
/// <param name="From">The peer.</param>
/// <param name="Word">What it has said.</param>
/// <param name="Said">The term, index, round or node that it has named.</param>
/// <param name="Known">What this node knows instead.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record RefusedWord(NodeId From, ImpossibleWord Word, long Said, long Known) : NodeEvent;
