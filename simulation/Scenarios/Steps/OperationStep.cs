using DEngine.Simulation.Machines;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Workload;

namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>A client begins an operation; while it is at an earlier one, this one waits its turn.</summary>
/// <param name="Client">Which.</param>
/// <param name="Number">Of the operation; names the stream that its routing is drawn from.</param>
/// <param name="Function">What is to be done.</param>
/// <param name="Key">With which key; of a scan: what the keys begin with.</param>
internal sealed record OperationStep(int Client, long Number, ClientFunction Function, string Key) : ClientStep(Client)
{
    /// <summary>What is written or appended; unique in the run.</summary>
    public string Value { get; init; } = "";

    /// <summary>The time that the state machine's clock skips when a command for it begins.</summary>
    public TimeSpan TimeSkip { get; init; }

    /// <summary>Of a command or a query for a service: more time is skipped right before it is applied, so that it lands there.</summary>
    public DeadlineAim Aim { get; init; }

    /// <summary>A read's or a scan's promise.</summary>
    public Protocol.Messages.ReadConsistency Consistency { get; init; } = Protocol.Messages.ReadConsistency.Linearizable;

    /// <summary>A read or scan that goes to a node which does not lead, if there is one.</summary>
    public bool FromFollower { get; init; }

    /// <summary>What a compare-and-swap expects; null: what the client read last of the key, or absence.</summary>
    public string? Expected { get; init; }

    /// <summary>Through the session of the node instead of one of the client's own.</summary>
    public bool ThroughNode { get; init; }

    /// <summary>The node to ask, by position, and no other; null: the client chooses, and tries another one when it gets nowhere.</summary>
    public int? Via { get; init; }

    /// <summary>The time after which the client gives it up; null: the client's usual time.</summary>
    public TimeSpan? Patience { get; init; }

    /// <summary>What a write or a scan stands for; see <see cref="OfStore"/>.</summary>
    public StoreAction Store { get; private init; }

    /// <summary>An operation of feature level 0.2. It travels as a scan if it only asks, and else as a write.</summary>
    public static OperationStep OfStore(int client, long number, StoreAction action) =>
        new(client, number, action is StoreAction.Query or StoreAction.Watch ? ClientFunction.Scan : ClientFunction.Write, StoreDraw.Prefix)
        {
            Store = action,
            Consistency = action == StoreAction.Watch ? Protocol.Messages.ReadConsistency.Eventual : Protocol.Messages.ReadConsistency.Linearizable,
        };
}

/// <summary>A client's process starts anew: it forgets its session and its operations, without a word to the cluster.</summary>
internal sealed record RestartClientStep(int Client) : ClientStep(Client);
