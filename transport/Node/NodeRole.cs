namespace DEngine;

/// <summary>The role of a node in its cluster at a point in time. The HTTP API uses the same names in lowercase.</summary>
public enum NodeRole
{
    /// <summary>The role is unknown, because this node has not heard from the member recently.</summary>
    Unknown,

    /// <summary>The node replicates the log from a leader, or is waiting for a leader.</summary>
    Follower,

    /// <summary>The node is requesting votes or pre-votes in an election.</summary>
    Candidate,

    /// <summary>The node is the leader, which orders all writes.</summary>
    Leader,

    /// <summary>The node replicates the log, but does not vote.</summary>
    Learner,

    /// <summary>The node votes, but stores no commands and never becomes the leader.</summary>
    Witness,
}
