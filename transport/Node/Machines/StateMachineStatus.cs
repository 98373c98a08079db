namespace DEngine;

/// <summary>Describes the status of one of the application's state machines, as seen by one node. See docs/guides/releases.md.</summary>
public sealed record StateMachineStatus
{
    /// <summary>Gets the name of the state machine, as recorded in the log.</summary>
    public required string Name { get; init; }

    /// <summary>
    /// Gets the version number of the state machine's code that the cluster uses for new commands. After you deploy code that declares a higher number, call
    /// <c>RaiseVersionAsync</c> to switch to it. Returns 0 if the state machine declares no version.
    /// </summary>
    public required int Version { get; init; }

    /// <summary>
    /// Gets the version of a <c>ReplicatedDatabase</c>'s schema, which is lower than <see cref="Version"/> after a failed migration. Returns null for other
    /// state machines, before the database's first command, and while it is not running on this node.
    /// </summary>
    public int? SchemaVersion { get; init; }

    /// <summary>Gets the index of the log entry that a replicated database is executing on this node, or null if it is executing none.</summary>
    public long? RunningIndex { get; init; }

    /// <summary>
    /// Gets the reason why <see cref="SchemaVersion"/> is lower than <see cref="Version"/> and what to do about it, or null if it is not. The database stays
    /// available with its old schema.
    /// </summary>
    public string? MigrationProblem { get; init; }

    /// <summary>Gets the reason why the state machine is unavailable on this node and what to do about it, or null if it is available.</summary>
    public string? Problem { get; init; }

    /// <summary>
    /// Gets the latest log index at which a majority of the state machine's replicas were found to have produced the same replies to commands, or 0 if there is
    /// none yet. Replicas are compared to detect divergence.
    /// </summary>
    public required long ComparedIndex { get; init; }

    /// <summary>Gets the state machine's status on each member except witnesses, ordered by node ID.</summary>
    public required IReadOnlyList<StateMachineMember> Members { get; init; }
}

/// <summary>Describes the status of a state machine on one member, as that member last reported it.</summary>
public sealed record StateMachineMember
{
    /// <summary>Gets the member's node ID.</summary>
    public required uint NodeId { get; init; }

    /// <summary>
    /// Gets the version number that the state machine's code declares on the member, or null if the member does not have the state machine or has not reported
    /// it to the cluster.
    /// </summary>
    public int? Version { get; init; }

    /// <summary>
    /// Gets the index of the log entry at which the state machine halted (stopped applying commands after a fault) on the member, or null if it has not halted.
    /// </summary>
    public long? HaltedAt { get; init; }

    /// <summary>
    /// Gets the reason why the state machine halted (stopped applying commands after a fault) on the member and what to do about it, or null if it has not
    /// halted.
    /// </summary>
    public string? Problem { get; init; }
}
