using DEngine.Core.Raft;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Drawing;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Nemesis;

/// <summary>Just before a leader is stopped, the follower that would take over goes down: only the connection knows that yet.</summary>
internal sealed class SuccessorDraw(RunPlan plan, SimulatedWorld world)
{
    private long _drawn;

    public void BeforeStop(int stopped)
    {
        DeterministicRandom random = new Draws(plan.Seed).Of(Concern.Successor, ++_drawn);
        if (world.Nodes[stopped].Node?.Raft.FindSuccessor() is not { IsNone: false } successor || !random.Chance(0.4)) return;
        RaftOptions raft = plan.Node.Raft;
        world.Perform(new CrashStep((int)successor.Value - 1, Unsynced.Stays, random.Between(raft.HeartbeatInterval, raft.ElectionTimeoutMax)));
    }
}
