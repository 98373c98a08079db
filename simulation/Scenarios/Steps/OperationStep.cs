using DEngine.Simulation.Machines;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Workload;

namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>A client begins an operation. If the client is still busy with an earlier one, the operation is queued.</summary>
/// <param name="Client">The index of the client.</param>
/// <param name="Number">The number of the operation. It also selects the random stream for the operation's routing.</param>
/// <param name="Function">The kind of operation.</param>
/// <param name="Key">The key or, for a scan, the key prefix.</param>
internal sealed record OperationStep(int Client, long Number, ClientFunction Function, string Key) : ClientStep(Client)
{
    /// <summary>The value that is written or appended. It is unique in the run.</summary>
    public string Value { get; init; } = "";

    /// <summary>How far the state machine's clock skips ahead when the command begins.</summary>
    public TimeSpan TimeSkip { get; init; }

    /// <summary>
    /// For a service's command or query, where it should land relative to a deadline. Additional time is skipped right before it is applied, to make it land
    /// there.
    /// </summary>
    public DeadlineAim Aim { get; init; }

    /// <summary>The consistency level of a read or scan.</summary>
    public Protocol.Messages.ReadConsistency Consistency { get; init; } = Protocol.Messages.ReadConsistency.Linearizable;

    /// <summary>Whether a read or scan goes to a node that is not the leader, if there is one.</summary>
    public bool FromFollower { get; init; }

    /// <summary>
    /// The value that a compare-and-swap expects. If it is null, the client expects the value that it last read for the key, or the key's absence.
    /// </summary>
    public string? Expected { get; init; }

    /// <summary>Whether the operation goes through the node's session instead of the client's own.</summary>
    public bool ThroughNode { get; init; }

    /// <summary>The position of the only node to contact. If it is null, the client chooses a node, and tries another one if it makes no progress.</summary>
    public int? Via { get; init; }

    /// <summary>The time after which the client gives up on the operation, or null for the client's usual timeout.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>The store action that a write or a scan represents. See <see cref="OfStore"/>.</summary>
    public StoreAction Store { get; private init; }

    /// <summary>Creates a store operation of feature level 0.2. It is represented as a scan if it is read-only, and as a write otherwise.</summary>
    public static OperationStep OfStore(int client, long number, StoreAction action) =>
        new(client, number, action is StoreAction.Query or StoreAction.Watch ? ClientFunction.Scan : ClientFunction.Write, StoreRequestGenerator.Prefix)
        {
            Store = action,
            Consistency = action == StoreAction.Watch ? Protocol.Messages.ReadConsistency.Eventual : Protocol.Messages.ReadConsistency.Linearizable,
        };
}

/// <summary>A client's process restarts. It forgets its session and its operations, without notifying the cluster.</summary>
internal sealed record RestartClientStep(int Client) : ClientStep(Client);
