namespace DEngine.Core.Tests.Search;

internal enum StepKind
{
    /// <summary>A message from the peer arrives at the node.</summary>
    Deliver,

    /// <summary>Like Deliver, but a copy stays in flight.</summary>
    Repeat,

    /// <summary>The messages from the peer to the node are lost, starting at a chosen one.</summary>
    Drop,

    /// <summary>The nodes of the group exchange messages for some rounds, and their disks keep up.</summary>
    Exchange,

    /// <summary>The node reaches its next deadline. Meanwhile the nodes of the group stop protecting their leader.</summary>
    TimeOut,

    /// <summary>The group gives up its leader, the node times out, and the group exchanges messages. Four rounds win an election.</summary>
    Campaign,
    Propose,
    Read,
    FinishWrite,
    BeginSnapshot,
    FinishSnapshotJob,

    /// <summary>The node loses power and restarts. Some of the pending writes have reached the disk.</summary>
    Crash,

    /// <summary>Like Crash, but the node loses entries that it has acknowledged, as with a memory-first log.</summary>
    LoseTail,
    Wipe,

    /// <summary>The node is asked to change the role of the peer, or of every node in the group.</summary>
    ChangeMembers,
    Transfer,

    /// <summary>The node's disk completes no write for a number of steps.</summary>
    StallDisk,

    /// <summary>The node's snapshot thread completes no job for a number of steps.</summary>
    StallSnapshots,

    /// <summary>All clocks advance by less than an election timeout, so that leases and tenures are also checked while they run out.</summary>
    Wait,
}

/// <summary>One move of the adversary. A step that cannot happen does nothing, so any step can be left out of a run.</summary>
/// <param name="Kind">What happens.</param>
/// <param name="Node">The zero-based index of the affected node.</param>
/// <param name="Peer">The other node, if there is one.</param>
/// <param name="Group">A bit for each node.</param>
/// <param name="Choice">Decides the remaining details, such as which message. 0 is the simplest choice.</param>
/// <param name="EndsPass">False if the node takes its next input in the same pass.</param>
internal readonly record struct Step(StepKind Kind, int Node, int Peer, int Group, int Choice, bool EndsPass)
{
    public bool Has(int node) => ((Group >> node) & 1) == 1;
}
