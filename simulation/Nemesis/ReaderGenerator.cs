using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Nemesis;

/// <summary>
/// Generates reads by callers' threads at the nodes: when they read, at which step of a pass, and what happens in the meantime. It uses its own random stream,
/// so that the seed's other decisions are unaffected.
/// </summary>
internal sealed class ReaderGenerator
{
    /// <summary>The fraction of runs that have no such readers.</summary>
    private const double RunsWithoutReadersFraction = 0.25;

    private readonly RunPlan _plan;
    private readonly SimulatedWorld _world;
    private readonly RandomStreams _streams;
    private readonly double _eventual;
    private readonly double _storms;
    private readonly TimeSpan _interval;
    private long _ordinal;

    public ReaderGenerator(RunPlan plan, SimulatedWorld world)
    {
        _plan = plan;
        _world = world;
        _streams = new RandomStreams(plan.Seed);
        DeterministicRandom random = _streams.Of(Concern.Readers);
        IsOn = !random.Chance(RunsWithoutReadersFraction) && plan.Workload.HasThreadReads;
        _interval = plan.Node.Raft.HeartbeatInterval * (0.1 + random.NextDouble());
        _eventual = plan.Clocks.IsBounded ? 0.3 * random.NextDouble() : 1;
        _storms = random.Chance(0.2) ? 0.01 : 0;
    }

    /// <summary>Whether this run has such readers.</summary>
    public bool IsOn { get; }

    public void ScheduleNext()
    {
        DeterministicRandom random = _streams.Of(Concern.Readers, 1, ++_ordinal);
        _world.Queue.FirstAfter(random.Between(new TimeSpan(1), _interval * 2), new SimulationEvent(EventKind.ThreadReads));
    }

    /// <summary>Generates the next read.</summary>
    public Step Generate()
    {
        DeterministicRandom random = _streams.Of(Concern.Readers, 2, _ordinal);
        int any = (int)random.Next(_plan.NodeCount);
        int node = random.Chance(0.8) ? _world.LeaderOr(any) : any;
        if (random.Chance(_storms)) return new ReadStormStep(node, (int)random.Between(100, 500));
        PassPoint point = random.Chance(0.1) ? PassPoint.Rest : (PassPoint)random.Between((long)PassPoint.Send, (long)PassPoint.Answer);
        ReadConsistency consistency = random.Chance(_eventual) ? ReadConsistency.Eventual : ReadConsistency.Lease;
        string key = WorkloadPlan.KeyOf(random.Chance(_plan.Workload.HotKey) ? 0 : random.Next(_plan.Workload.KeyCount));
        return new ThreadReadStep(node, consistency, key, point)
        {
            Count = random.Chance(0.6) ? 1 : (int)random.Between(2, 4),
            Stall = point == PassPoint.Rest || random.Chance(0.3) ? TimeSpan.Zero : random.Between(TimeSpan.Zero, _plan.Network.DelayMax * 4),
        };
    }
}
