using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Workload;

/// <summary>
/// The processes of a run that compete for one lock. Their actions follow from the seed and from the faults that affect them, so they need no recording.
/// </summary>
internal sealed class LockHolders(SimulatedWorld world, RunPlan plan)
{
    private readonly List<LockHolder> _holders = [];

    public HolderChecker Checker { get; } = new(world);

    /// <inheritdoc cref="WorkloadPlan.BrokenLocks"/>
    public double BrokenLocks => plan.Workload.BrokenLocks;

    public LockHolder this[long index] => _holders[(int)index];

    /// <summary>Returns a time to live in whole milliseconds, and no less than the store's minimum.</summary>
    public static TimeSpan TimeToLiveOf(TimeSpan wanted) => TimeSpan.FromMilliseconds(Math.Max(StoreLimits.TimeToLiveMsMin, (long)wanted.TotalMilliseconds));

    /// <summary>Starts the holders that run while faults are injected.</summary>
    public void Begin()
    {
        for (int i = 0; i < plan.Workload.LockHolders && plan.Workload.ClientCount > 0; i++)
        {
            DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.LockHolder, i, 1);
            TimeSpan timeToLive = TimeToLiveOf(plan.Node.Raft.ElectionTimeoutMax * (1 + (5 * random.NextDouble())));
            long first = random.Next(plan.NodeCount);
            int[] nodes = [.. Enumerable.Range((int)first, plan.NodeCount).Select(node => node % plan.NodeCount)];
            Start(new HolderPlan(nodes, NativeClientPlan.RouterOf(plan), timeToLive, timeToLive * 3));
        }
    }

    public LockHolder Start(HolderPlan holder)
    {
        _holders.Add(new LockHolder(world, holder, _holders.Count, new RandomStreams(plan.Seed).Of(Concern.LockHolder, _holders.Count)));
        _holders[^1].OnWake();
        return _holders[^1];
    }

    /// <summary>Updates the checker and the holders' watches after a node may have committed and applied entries.</summary>
    public void Observe(SimulatedNode node)
    {
        Checker.Observe();
        if (BrokenLocks == 0 || node.IsWitness || RejectsWatches(node)) return;
        foreach (LockHolder holder in _holders) holder.OnWatched(node);
    }

    public void Stop() => _holders.ForEach(holder => holder.Stop());

    private bool RejectsWatches(SimulatedNode node) =>
        new RandomStreams(plan.Seed).Of(Concern.BrokenLocks, node.Position + 1, node.IncarnationNumber).Chance(plan.Workload.RejectedWatches);
}
