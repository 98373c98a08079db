using System.ComponentModel;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Recovery;

/// <summary>What has become of an operator's order to accept a loss.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum LossOutcome : byte
{
    /// <summary>The node goes on with what there is, as soon as the longest log that is left leads.</summary>
    Accepted = 0,

    /// <summary>Refused: the node is not recovering, or is one whose votes cannot be relied on.</summary>
    NothingToAccept = 1,

    /// <summary>Refused: a longer log would be given up, and the order does not name its node.</summary>
    WouldGiveUpMore = 2,
}

/// <summary>The answer to an operator's order to accept a loss.</summary>
/// <param name="Outcome">What has become of it.</param>
/// <param name="Longest">
/// Of an accepted loss: the voter with the longest log that is known and not given up. Of a refused one: the node whose log would be given up.
/// </param>
/// <param name="Last">Where that log ends.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct LossAnswer(LossOutcome Outcome, NodeId Longest = default, LogPosition Last = default);
