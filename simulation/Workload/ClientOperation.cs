using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants.Answers;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.Workload;

/// <summary>What judges the answers to an operation.</summary>
internal enum Judge : byte
{
    /// <summary>The history, at the end: an order of everything must exist.</summary>
    History,

    /// <summary>The counter's books, at once.</summary>
    Counter,

    /// <summary>The committed log, at once: the answer names the index that it is from.</summary>
    State,
}

/// <summary>What a client is at.</summary>
internal sealed class ClientOperation(OperationStep step, TimeSpan startedAt)
{
    public OperationStep Step { get; } = step;

    public TimeSpan StartedAt { get; } = startedAt;

    public Judge Judge { get; } = JudgeOf(step);

    /// <summary>Asks only, and may ask again anywhere.</summary>
    public bool IsRead { get; } = step.Function is ClientFunction.Read or ClientFunction.Scan;

    /// <summary>Over a connection; the connection gives it back by <see cref="GiveUpAt"/>.</summary>
    public bool IsNative { get; set; }

    /// <summary>Of one that goes through a node's session: which node it asks, and whether it asks again.</summary>
    public RequestTries? Tries { get; set; }

    public ulong Number => (ulong)Step.Number;

    public ClientFunction Function => Step.Function;

    public string Key => Step.Key;

    /// <summary>Whether nothing older will do than what others have seen.</summary>
    public bool IsStrong => Step.Consistency != ReadConsistency.Eventual;

    /// <summary>The newest entry that any client had been told of when it began.</summary>
    public LogPosition Acknowledged { get; init; }

    /// <summary>The branch of the committed log on which <see cref="CountMin"/> holds.</summary>
    public CommittedStates? CountedOn { get; set; }

    /// <summary>The lowest count that it may be told.</summary>
    public long CountMin { get; set; }

    /// <summary>What is to be applied; empty for one that only asks.</summary>
    public byte[] Command { get; set; } = [];

    /// <summary>The state machine that a command or batch is for, and its record there. Null for the store and for a service.</summary>
    public (MachineBooks Machine, Proposal Record)? Proposal { get; set; }

    /// <summary>The word for what came of it; null: it is under way.</summary>
    public string? Outcome { get; set; }

    /// <summary>What a write was told; null: nothing yet.</summary>
    public OperationOutcome? Answer { get; set; }

    /// <summary>What a read was told; null: the key is absent.</summary>
    public string? ValueRead { get; set; }

    public long RequestNumber { get; set; }

    public TimeSpan RetryAt { get; set; }

    public TimeSpan GiveUpAt { get; set; }

    public static Judge JudgeOf(OperationStep step) => step.Function switch
    {
        _ when step.Store != StoreAction.None => Judge.State,
        ClientFunction.Scan => Judge.State,
        ClientFunction.Add => Judge.Counter,
        ClientFunction.Read when step.Consistency == ReadConsistency.Eventual => Judge.State,
        ClientFunction.Read when WorkloadPlan.IsCounter(step.Key) => Judge.Counter,
        _ => Judge.History,
    };
}
