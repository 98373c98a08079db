namespace DEngine;

/// <summary>What a node does in its cluster at one instant. The HTTP API uses the same names in lower case.</summary>
public enum NodeRole
{
    /// <summary>Another member that this node has not heard from lately.</summary>
    Unknown,

    /// <summary>Receives the log from a leader, or waits for one.</summary>
    Follower,

    /// <summary>Asks for votes or pre-votes.</summary>
    Candidate,

    /// <summary>Orders the writes.</summary>
    Leader,

    /// <summary>Receives the log and has no vote.</summary>
    Learner,

    /// <summary>Votes, stores no commands and never leads.</summary>
    Witness,
}
