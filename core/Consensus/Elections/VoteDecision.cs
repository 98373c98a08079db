namespace DEngine.Core.Elections;

/// <summary>A node's decision on a request for a vote or a pre-vote. The reasons for a denial are in the order in which they are checked.</summary>
internal enum VoteDecision : byte
{
    Granted,

    /// <summary>The candidate's term is lower than this node's (figure 2, rule 1).</summary>
    StaleTerm,

    /// <summary>This node may have lost entries that it acknowledged, so it cannot evaluate the candidate's log (Y1).</summary>
    NotCounting,

    /// <summary>A leader was heard from recently (thesis §4.2.3, R3).</summary>
    LeaderProtected,

    /// <summary>The candidate's log is less up to date than this node's (figure 2, rule 2).</summary>
    LogOutOfDate,

    /// <summary>This node's previous term or vote is not durable yet.</summary>
    StoringVote,

    /// <summary>This node has voted for another candidate (figure 2, rule 2), or the request is addressed to another data directory.</summary>
    VoteUnavailable,
}
