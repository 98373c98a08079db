namespace DEngine;

/// <summary>One of the application's state machines, as a node sees it. See docs/guides/releases.md.</summary>
public sealed record StateMachineStatus
{
    /// <summary>As it is in the log.</summary>
    public required string Name { get; init; }

    /// <summary>The cluster's version, under which new commands are written; 0: none is declared.</summary>
    public required int Version { get; init; }

    /// <summary>Why it serves nothing on this node, and what to do; null: it serves.</summary>
    public string? Problem { get; init; }

    /// <summary>The newest entry at which a majority was found to have given the same replies; 0: there is none yet.</summary>
    public required long ComparedIndex { get; init; }

    /// <summary>The members with data, in order of id.</summary>
    public required IReadOnlyList<StateMachineMember> Members { get; init; }
}

/// <summary>What a member has last said of a state machine.</summary>
public sealed record StateMachineMember
{
    /// <summary>The member's number.</summary>
    public required uint NodeId { get; init; }

    /// <summary>Of its code; null: it lacks the state machine, or has not announced it.</summary>
    public int? Version { get; init; }

    /// <summary>The entry at which the state machine has halted there; null: it has not.</summary>
    public long? HaltedAt { get; init; }

    /// <summary>Why it has halted, and what to do; null: it has not.</summary>
    public string? Problem { get; init; }
}
