using System.Collections.Immutable;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans;

/// <summary>Describes which faults are injected, and how often.</summary>
internal sealed record FaultPlan
{
    private static readonly ImmutableArray<FaultKind> ClockFaults = [FaultKind.ClockJump, FaultKind.ClockRate];

    private static readonly ImmutableArray<FaultKind> ProcessEndingFaults =
    [
        FaultKind.Crash, FaultKind.PowerLoss, FaultKind.PowerLossOfAll, FaultKind.CrashInPass, FaultKind.CrashAtDisk, FaultKind.WriteError, FaultKind.SyncError,
        FaultKind.Stop,
    ];

    /// <summary>Mean time between faults.</summary>
    public required TimeSpan Interval { get; init; }

    /// <summary>The relative frequency of each kind of fault, indexed by <see cref="FaultKind"/>. A weight of 0 disables the kind.</summary>
    public required ImmutableArray<int> Weights { get; init; }

    /// <summary>The probability that a fault targets the leader instead of a random node.</summary>
    public required double LeaderBias { get; init; }

    /// <summary>
    /// The probability that a newly elected leader is isolated or crashes before it has brought the others up to date. This produces the schedules in which
    /// entries of two terms compete for one index (figure 8).
    /// </summary>
    public required double MishapOfNewLeader { get; init; }

    /// <summary>
    /// The fraction of the faults on new leaders that redeliver old responses, so that a re-elected leader receives what was sent to it when it last led.
    /// </summary>
    public double EchoesOfNewLeader { get; init; }

    /// <summary>
    /// For each kind of moment (a critical event at a node, such as a commit), the probability that a fault is injected at such a moment or shortly after
    /// it. Indexed by <see cref="Moment"/>.
    /// </summary>
    public ImmutableArray<double> Moments { get; init; } = [.. new double[Enum.GetValues<Moment>().Length]];

    /// <summary>
    /// How readily clients restart, from 0 (never) to 1. They restart both at random times and at moments such as a leader's commit or response.
    /// </summary>
    public double ClientRestarts { get; init; }

    internal Updates Updates { get; init; }

    /// <summary>Whether node faults are withheld until the cluster has formed. Forming needs all the nodes, and could otherwise take most of the run.</summary>
    internal bool SparesForming { get; init; }

    /// <summary>The number of voters at which the operator stops taking the vote away from nodes.</summary>
    public int VotersMin { get; init; } = 2;

    /// <summary>Longest time that a node is down, or a partition lasts.</summary>
    public required TimeSpan DurationMax { get; init; }

    /// <summary>The fraction of terminated processes that restart before their absence is noticed.</summary>
    public double QuickRestarts { get; init; } = 0.3;

    /// <summary>Whether processes are never terminated. Nodes are still isolated, paused and slowed down, but never lose their in-memory state.</summary>
    public bool SparesProcesses { get; init; }

    /// <summary>The one node whose disk gets corrupted.</summary>
    public required int RottingNode { get; init; }

    /// <summary>Whether any node's disk can be corrupted, instead of only one node's. A run may then end without a quorum of intact disks.</summary>
    public bool RotsEverywhere { get; init; }

    /// <summary>Whether a corrupted disk is soon corrupted again, and its process is terminated so that the disk has to be reopened.</summary>
    public bool RotsAgain { get; init; }

    /// <summary>The fraction of corruptions that affect more than one bit at or near the end of the log, in entries that other nodes may not have.</summary>
    public double RotsAtEnd { get; init; }

    /// <summary>Whether a disk hang may affect only the log, or only the snapshots.</summary>
    public bool HangsInParts { get; init; }

    /// <summary>
    /// The probability that an isolated node's log hangs for longer than the isolation lasts. What the node accepted while it was isolated is then still being
    /// written when it reconnects.
    /// </summary>
    public double HangsWhenAlone { get; init; }

    /// <summary>Returns a copy of the plan with a different probability for one kind of moment.</summary>
    public FaultPlan With(Moment moment, double probability) => this with { Moments = Moments.SetItem((int)moment, probability) };

    /// <summary>Returns the relative frequency of a kind of fault.</summary>
    public int WeightOf(FaultKind kind) => Weights[(int)kind];

    internal int TotalWeight => Weights.Sum();

    /// <summary>Whether nodes may be lost permanently: removed, wiped, given up on, or stopped because their state diverged.</summary>
    internal bool LosesNodes => WeightOf(FaultKind.Membership) + WeightOf(FaultKind.Wipe) + WeightOf(FaultKind.GiveUp) + WeightOf(FaultKind.WrongEffect) > 0;

    /// <summary>Returns a copy of the plan with a different weight for one kind of fault.</summary>
    public FaultPlan With(FaultKind kind, int weight) => this with { Weights = Weights.SetItem((int)kind, weight) };

    /// <summary>Returns a copy of the plan with every kind of fault and every moment turned off.</summary>
    internal FaultPlan WithoutFaults() =>
        this with { Weights = [.. new int[Weights.Length]], Moments = [.. new double[Moments.Length]], Updates = Updates.None, ClientRestarts = 0 };

    /// <summary>Returns a copy of the plan without the faults that terminate a process.</summary>
    internal FaultPlan WithoutProcessTermination()
    {
        FaultPlan sparing = this with { SparesProcesses = true };
        foreach (FaultKind kind in ProcessEndingFaults) sparing = sparing.With(kind, 0);
        return sparing;
    }

    /// <summary>
    /// Returns a copy of the plan with most of the basic fault kinds turned off at random. Faults that are unrelated to a fault profile would mostly get in its
    /// way.
    /// </summary>
    internal FaultPlan WithFewerFaultKinds(ref DeterministicRandom random)
    {
        FaultPlan quieter = this;
        for (FaultKind kind = 0; kind < FaultKind.WrongEffect; kind++)
        {
            if (random.Chance(0.7)) quieter = quieter.With(kind, 0);
        }

        return quieter;
    }

    internal FaultKind Pick(ref DeterministicRandom random)
    {
        long pick = random.Next(TotalWeight);
        int kind = 0;
        while ((pick -= Weights[kind]) >= 0) kind++;
        return (FaultKind)kind;
    }

    /// <summary>
    /// Generates the fault probability of each kind of moment. Moments that occur only a few times in a term get high probabilities, and moments that occur
    /// with every operation get low ones.
    /// </summary>
    internal static ImmutableArray<double> GenerateMoments(ref DeterministicRandom random)
    {
        var probabilities = new double[Enum.GetValues<Moment>().Length];
        for (int moment = 0; moment < (int)Moment.Elected; moment++)
        {
            if (random.Chance(0.6)) continue;
            bool isCommon = (Moment)moment is Moment.Commit or Moment.Answer;
            probabilities[moment] = random.NextDouble() * (isCommon ? 0.02 : 0.5);
        }

        return [.. probabilities];
    }

    internal static FaultPlan Generate(ref DeterministicRandom random, long scale, int nodes, ClockPlan clocks)
    {
        var weights = new int[Enum.GetValues<FaultKind>().Length];
        for (int kind = 0; kind < (int)FaultKind.WrongEffect; kind++) weights[kind] = random.Chance(0.45) ? 0 : (int)random.Between(1, 10);
        if (clocks.IsBounded)
        {
            foreach (FaultKind kind in ClockFaults) weights[(int)kind] = 0;
        }

        if (nodes < 3) weights[(int)FaultKind.BitRot] = 0;
        return new FaultPlan
        {
            Interval = TimeSpan.FromMilliseconds(scale * random.Between(5, 60)),
            Weights = [.. weights],
            LeaderBias = random.NextDouble(),
            MishapOfNewLeader = random.Chance(0.5) ? 0.9 * random.NextDouble() : 0,
            DurationMax = TimeSpan.FromMilliseconds(scale * random.Between(10, 80)),
            RottingNode = (int)random.Next(nodes),
        };
    }
}
