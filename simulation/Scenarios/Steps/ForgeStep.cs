namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>
/// The kinds of messages that no correct node sends, and that the receiver can recognize from its own knowledge. Other lies that a node could tell are omitted
/// (see simulation/README.md), because Raft is not designed to tolerate them.
/// </summary>
internal enum Forgery : byte
{
    /// <summary>A heartbeat in a term that another node leads. It commits everything that the receiver has.</summary>
    SecondHeartbeat,

    /// <summary>Entries in a term that another node leads.</summary>
    SecondAppend,

    /// <summary>Part of a snapshot in a term that another node leads.</summary>
    SecondSnapshot,

    /// <summary>A request to campaign immediately, from a node that is not the leader.</summary>
    SecondHandOver,

    /// <summary>A leader changes an entry that it has sent in the same term.</summary>
    ChangedEntry,

    /// <summary>A leader denies an entry that it has sent in the same term.</summary>
    DeniedEntry,

    /// <summary>A leader sends a membership entry that cannot be parsed.</summary>
    UnreadableMembers,

    /// <summary>A snapshot chunk that does not fit the part that was already received.</summary>
    MisfitChunk,

    /// <summary>A confirmation of a round that has not been started.</summary>
    UnstartedRound,

    /// <summary>An acknowledgement of an entry of the leader's term that the leader never created.</summary>
    UnmadeEntry,

    /// <summary>A rejection of an entry that was never sent.</summary>
    UnsentEntry,

    /// <summary>A term that is higher than any cluster can reach.</summary>
    TermBeyondReason,

    /// <summary>An index that is higher than any log can reach.</summary>
    IndexBeyondReason,

    /// <summary>A vote for another candidate's directory.</summary>
    VoteForAnother,

    /// <summary>A response to a read request that was sent to a different node.</summary>
    StolenRead,

    /// <summary>A response to a command that was forwarded to a different node.</summary>
    StolenCommand,

    /// <summary>Repair entries for a gap that the receiver did not ask about.</summary>
    UnaskedFill,

    /// <summary>A leader claims that a majority has a different state than the receiver, whose state is correct.</summary>
    WrongMajority,

    /// <summary>A response to a question about a data loss that was never asked.</summary>
    UnaskedReport,

    /// <summary>A copy of a running node's data directory has been started elsewhere, and requests a vote as the directory's next incarnation.</summary>
    CopyOfDirectory,
}

/// <summary>Delivers a well-formed frame that no correct node would send. The step does nothing if a correct node could send that frame.</summary>
/// <param name="Node">The receiver.</param>
/// <param name="From">The faulty node that sends the frame.</param>
/// <param name="What">The kind of forgery.</param>
/// <param name="By">How far the forged value is beyond what is possible. It is at least 1.</param>
internal sealed record ForgeStep(int Node, int From, Forgery What, long By = 1) : NodeStep(Node);
