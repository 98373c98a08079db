using DEngine.Protocol.Primitives;

namespace DEngine.Core.Recovery;

/// <summary>The outcome of an operator's accept-loss command.</summary>
internal enum LossOutcome : byte
{
    /// <summary>The node continues with the data that is left, as soon as the node with the longest remaining log leads.</summary>
    Accepted = 0,

    /// <summary>The command is rejected, because the node is not recovering or its votes cannot be relied on.</summary>
    NothingToAccept = 1,

    /// <summary>The command is rejected, because it would give up a longer log without naming the node that holds it.</summary>
    WouldGiveUpMore = 2,
}

/// <summary>The response to an operator's accept-loss command.</summary>
/// <param name="Outcome">Whether the command was accepted, and if not, why.</param>
/// <param name="Longest">
/// If the loss is accepted, the voter with the longest known log that is not given up. For <see cref="LossOutcome.WouldGiveUpMore"/>, the node whose log would
/// be given up.
/// </param>
/// <param name="Last">The last position of that node's log.</param>
internal readonly record struct LossDecision(LossOutcome Outcome, NodeId Longest = default, LogPosition Last = default);
