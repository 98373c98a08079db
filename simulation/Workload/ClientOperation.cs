using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.Workload;

/// <summary>The checker that validates the responses to an operation.</summary>
internal enum CheckerKind : byte
{
    /// <summary>The history is checked for linearizability at the end of the run.</summary>
    History,

    /// <summary>The counter tracker checks the response immediately.</summary>
    Counter,

    /// <summary>The response is checked immediately against the committed log, at the index that the response names.</summary>
    State,
}

/// <summary>The state of an operation that a client is performing.</summary>
internal sealed class ClientOperation(OperationStep step, TimeSpan startedAt)
{
    public OperationStep Step { get; } = step;

    public TimeSpan StartedAt { get; } = startedAt;

    public CheckerKind CheckedBy { get; } = CheckerKindOf(step);

    /// <summary>Whether the operation is read-only, and so can be retried on any node.</summary>
    public bool IsRead { get; } = step.Function is ClientFunction.Read or ClientFunction.Scan;

    /// <summary>Whether the operation uses a connection, which must complete it by <see cref="GiveUpAt"/>.</summary>
    public bool IsNative { get; set; }

    /// <summary>For an operation that goes through a node's session, tracks which node to contact and whether to retry.</summary>
    public RequestAttempts? Tries { get; set; }

    public ulong Number => (ulong)Step.Number;

    public ClientFunction Function => Step.Function;

    public string Key => Step.Key;

    /// <summary>Whether the result must be at least as recent as anything that other clients have seen.</summary>
    public bool IsStrong => Step.Consistency != ReadConsistency.Eventual;

    /// <summary>The newest entry that had been acknowledged to any client when the operation began.</summary>
    public LogPosition Acknowledged { get; init; }

    /// <summary>
    /// The branch of the committed log for which <see cref="CountMin"/> was computed. Accepting a data loss starts a new branch, on which that minimum
    /// does not apply.
    /// </summary>
    public CommittedStates? CountedOn { get; set; }

    /// <summary>The lowest counter value that the operation may return.</summary>
    public long CountMin { get; set; }

    /// <summary>The command to apply. It is empty for a read-only operation.</summary>
    public byte[] Command { get; set; } = [];

    /// <summary>Whether the model says that every node must reject the command as invalid, or as beyond its limits.</summary>
    public bool IsInvalid { get; set; }

    /// <summary>The state machine that a command or batch is for, and its record there. Null for the store and for a service.</summary>
    public (StateMachineChecker Machine, Proposal Record)? Proposal { get; set; }

    /// <summary>The name of the outcome, or null while the operation is in progress.</summary>
    public string? Outcome { get; set; }

    /// <summary>The outcome that a write received, or null if it has not received one yet.</summary>
    public OperationOutcome? Response { get; set; }

    /// <summary>The value that a read returned, or null if the key is absent.</summary>
    public string? ValueRead { get; set; }

    public long RequestNumber { get; set; }

    public TimeSpan RetryAt { get; set; }

    public TimeSpan GiveUpAt { get; set; }

    public static CheckerKind CheckerKindOf(OperationStep step) => step.Function switch
    {
        _ when step.Store != StoreAction.None => CheckerKind.State,
        ClientFunction.Scan => CheckerKind.State,
        ClientFunction.Add => CheckerKind.Counter,
        ClientFunction.Read when step.Consistency == ReadConsistency.Eventual => CheckerKind.State,
        ClientFunction.Read when WorkloadPlan.IsCounter(step.Key) => CheckerKind.Counter,
        _ => CheckerKind.History,
    };
}
