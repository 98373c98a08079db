using DEngine.Core.Service;
using DEngine.Protocol.KeyValue;
using DEngine.Simulation.Model;

namespace DEngine.Simulation.Plans;

/// <summary>The less common inputs that a run's clients and hosts give the nodes.</summary>
internal readonly record struct InputPlan
{
    public const int KeyBytesMax = 48;

    /// <summary>
    /// The nodes' <c>max_txn_ops</c>, or 0 if nodes have no request limits. With limits, clients use every option, and also send requests that are invalid or
    /// beyond the limits. Native clients then also cancel, are throttled, and stop.
    /// </summary>
    public int OperationsMax { get; init; }

    /// <summary>Whether clients authenticate, so that their sessions belong to users, and nodes share their credentials.</summary>
    public bool HasCredentials { get; init; }

    /// <summary>The heap limit of hosts whose heap is nearly full at times, or 0 if no heap is ever full.</summary>
    public int HeapBytes { get; init; }

    public bool UsesAllOptions => OperationsMax > 0;

    public static RequestModel? LimitsOf(WorkloadPlan load) =>
        load.Inputs.UsesAllOptions ? new(KeyBytesMax, Math.Max(4096, load.ValueLengthMax), load.Inputs.OperationsMax) : null;

    public static RequestLimits? NodeLimitsOf(WorkloadPlan load) =>
        LimitsOf(load) is { } limits ? new(new TxnRules(limits.KeyBytesMax, limits.ValueBytesMax, limits.OperationsMax)) : null;
}
