using DEngine.Core.Raft;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Nemesis;

/// <summary>
/// Sometimes crashes the follower that would take over, just before a leader is stopped. At that point, only the connection's state reveals that the follower
/// is down.
/// </summary>
internal sealed class SuccessorCrashGenerator(RunPlan plan, SimulatedWorld world)
{
    private long _generatedCount;

    public void BeforeStop(int stopped)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Successor, ++_generatedCount);
        if (world.Nodes[stopped].Node?.Raft.FindSuccessor() is not { IsNone: false } successor || !random.Chance(0.4)) return;
        RaftOptions raft = plan.Node.Raft;
        world.Perform(new CrashStep((int)successor.Value - 1, Unsynced.Stays, random.Between(raft.HeartbeatInterval, raft.ElectionTimeoutMax)));
    }
}
