using System.Collections.Immutable;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans;

/// <summary>What clients do.</summary>
internal sealed record WorkloadPlan
{
    internal const string CounterPrefix = "count";
    private const int KeyCountMax = 80;

    public required int ClientCount { get; init; }

    public required int KeyCount { get; init; }

    /// <summary>Longest pause of a client between operations.</summary>
    public required TimeSpan ThinkTimeMax { get; init; }

    /// <summary>The fraction of reads that are lease reads. It is zero if clocks are unbounded, because leases depend on clocks.</summary>
    public required double LeaseReads { get; init; }

    /// <summary>The maximum number of operations that a client starts while faults are injected.</summary>
    public required int OperationsMax { get; init; }

    /// <summary>The relative frequency of each function, indexed by <see cref="ClientFunction"/>. A weight of 0 disables the function.</summary>
    public ImmutableArray<int> Weights { get; init; } = [8, 8, 3, 1, 0, 0, 0];

    /// <summary>The fraction of reads and scans that request only eventual consistency.</summary>
    public double EventualReads { get; init; }

    /// <summary>The fraction of reads and scans that must be served by a follower.</summary>
    public double FollowerReads { get; init; }

    /// <summary>The fraction of operations that always use the first key, regardless of how the other operations choose their keys.</summary>
    public double HotKey { get; init; }

    /// <summary>The number of counters in addition to the keys. It is 0 if no client increments counters.</summary>
    public int CounterCount { get; init; }

    /// <summary>Length of the longest values, in characters.</summary>
    public int ValueLengthMax { get; init; } = 2000;

    /// <summary>The fraction of values that are long.</summary>
    public double LongValues { get; init; } = 0.05;

    /// <summary>Whether callers' threads read directly from the nodes, including in the middle of a pass.</summary>
    public bool HasThreadReads { get; init; } = true;

    /// <summary>Whether clients give up on an operation after about the time of one attempt, and move on to the next operation.</summary>
    public bool IsHasty { get; init; }

    /// <summary>
    /// The probability, in [0, 1], that a client reuses a command's sequence number after it has received the response, either for the same command or for a
    /// different one.
    /// </summary>
    public double Careless { get; init; }

    /// <summary>Whether, while faults are injected, each client repeatedly writes its share of the keys one by one and then deletes them.</summary>
    public bool Ebbs { get; init; }

    /// <summary>The settings of the clients that use connections.</summary>
    public NativeClientPlan Native { get; init; } = new();

    /// <summary>The fraction of the operations under faults that are transactions, queries, watches, leases, locks and compactions.</summary>
    internal double StoreShare { get; init; }

    /// <summary>The fraction of the <see cref="StoreShare"/> operations that set or delete a quota instead.</summary>
    internal double QuotaShare { get; init; }

    /// <summary>The number of processes, in addition to the clients, that compete for a lock. They use the real lease renewal code.</summary>
    internal int LockHolders { get; init; }

    /// <summary>
    /// The fraction of failed lock attempts after which a process deletes the holder's key. If it is above 0, each process monitors its own key with a watch
    /// and the real poller.
    /// </summary>
    internal double BrokenLocks { get; init; }

    /// <summary>The fraction of node incarnations that reject the lock holders' watches.</summary>
    internal double RejectedWatches { get; init; }

    internal InputPlan Inputs { get; init; }

    internal int TotalWeight => Weights.Sum();

    /// <summary>Returns the relative frequency of a function.</summary>
    public int WeightOf(ClientFunction function) => Weights[(int)function];

    /// <summary>Returns a copy of the plan with a different weight for one function.</summary>
    public WorkloadPlan With(ClientFunction function, int weight) => this with { Weights = Weights.SetItem((int)function, weight) };

    internal static string KeyOf(long number) => $"k{number}";

    internal static string CounterOf(long number) => $"{CounterPrefix}{number}";

    /// <summary>Returns whether a key is a counter, which is only incremented and read.</summary>
    internal static bool IsCounter(string key) => key.StartsWith(CounterPrefix, StringComparison.Ordinal);

    internal ClientFunction Pick(ref DeterministicRandom random)
    {
        long pick = random.Next(TotalWeight);
        int function = 0;
        while ((pick -= Weights[function]) >= 0) function++;
        return (ClientFunction)function;
    }

    /// <param name="random">The plan's random stream.</param>
    /// <param name="mix">A separate stream for the operation mix, so that the mix does not change the rest of a seed's plan.</param>
    /// <param name="scale">The scale factor for all durations.</param>
    /// <param name="clocks">The clock behavior of the run.</param>
    internal static WorkloadPlan Generate(ref DeterministicRandom random, ref DeterministicRandom mix, long scale, ClockPlan clocks)
    {
        var plan = new WorkloadPlan
        {
            ClientCount = (int)random.Between(2, 8),
            KeyCount = (int)random.Between(1, 3),
            ThinkTimeMax = TimeSpan.FromMilliseconds(scale * random.Between(1, 20)),
            LeaseReads = clocks.IsBounded ? random.NextDouble() * 0.6 : 0,
            OperationsMax = 200,
        };
        return plan.Mix(ref mix);
    }

    private WorkloadPlan Mix(ref DeterministicRandom random)
    {
        // Keep the default workload, which is mostly reads and writes of registers.
        if (random.Chance(0.25)) return this;
        var weights = new int[Enum.GetValues<ClientFunction>().Length];
        for (int function = 0; function < weights.Length; function++) weights[function] = random.Chance(0.45) ? 0 : (int)random.Between(1, 10);

        // Make sure that there are reads and writes. A value that is appended to must be deleted occasionally, or it would grow without bound.
        weights[(int)ClientFunction.Read] = (int)random.Between(2, 10);
        int appends = weights[(int)ClientFunction.Append];
        if (weights[(int)ClientFunction.Write] == 0 && appends + weights[(int)ClientFunction.Add] == 0) weights[(int)ClientFunction.Write] = 8;
        if (appends > 0) weights[(int)ClientFunction.Delete] = Math.Max(1, weights[(int)ClientFunction.Delete]);
        return this with
        {
            Weights = [.. weights],
            KeyCount = random.Chance(0.2) ? (int)random.Between(4, KeyCountMax) : KeyCount,
            HotKey = random.Chance(0.5) ? random.NextDouble() : 0,
            EventualReads = random.Chance(0.6) ? 0.8 * random.NextDouble() : 0,
            FollowerReads = random.Chance(0.6) ? random.NextDouble() : 0,
            CounterCount = weights[(int)ClientFunction.Add] > 0 ? (int)random.Between(1, 2) : 0,
            ValueLengthMax = random.Chance(0.1) ? 20_000 : 2000,
            IsHasty = random.Chance(0.15),
            Careless = random.Chance(0.2) ? 0.3 * random.NextDouble() : 0,
        };
    }
}
