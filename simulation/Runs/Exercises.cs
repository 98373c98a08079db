using DEngine.Simulation.Plans;
using DEngine.Simulation.Workload;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Runs;

/// <summary>Leaves a settled cluster idle, and then applies single faults and routine operations to it.</summary>
internal sealed class Exercises(SimulatedWorld world, RunPlan plan)
{
    private TimeSpan Timeout => plan.Node.Raft.ElectionTimeoutMax;

    /// <exception cref="StuckException">The cluster fails an exercise.</exception>
    public void Run()
    {
        Idle();
        if (SettledClusterChecker.FindFailure(world, plan) is { Length: > 0 } failure) throw new StuckException($"{failure}: {Phases.Describe(world)}");
        Settle();
        if (new CostBoundChecker(world, plan, new RecoveryDeadline(world, plan).Limit).FindExcess() is { } excess)
            throw new StuckException($"PRICE {excess}: {Phases.Describe(world)}");
        HandOver(new RecoveryDeadline(world, plan));
        MembershipChangeChecker.ChangeRole(world, plan, new RecoveryDeadline(world, plan));
        ReplacementOutcomeChecker.ReplaceHealthyVoter(world, new RecoveryDeadline(world, plan));
        if (plan.HasAddresses) AdminRequestOutcomeChecker.MoveAndRemove(world, plan, new RecoveryDeadline(world, plan));
    }

    /// <summary>
    /// Returns a healthy voter that is connected to the leader in both directions, or null if there is none or the leader is not in a state to transfer
    /// leadership.
    /// </summary>
    public static SimulatedNode? SuccessorOf(SimulatedWorld world, SimulatedNode leader)
    {
        if (leader.FinalState is not (FinalState.Whole or FinalState.OneLink)) return null;
        foreach (SimulatedNode node in world.Nodes)
        {
            bool isLinked = !world.Network.IsCut(leader.Position, node.Position) && !world.Network.IsCut(node.Position, leader.Position);
            if (node != leader && !node.IsWitness && world.TakesPart(node) && world.Members.IsVoter(node.Id) && isLinked) return node;
        }

        return null;
    }

    /// <summary>Checks that an idle cluster keeps its leader and its lease, and does little.</summary>
    private void Idle()
    {
        // A leader whose disk hangs takes some time to step down, and a long-delayed message can still tell its receiver to take over.
        world.RunFor(plan.Network.LateMax > Timeout * 3 ? plan.Network.LateMax : Timeout * 3);
        Settle();
        long term = world.HighestTerm();

        // A leader also writes on its own initiative, for example to compact old history. Only then does it discover that its disk hangs.
        bool mayHandOver = world.Nodes[world.LeaderOr(0)].FinalState == FinalState.DiskHangs;
        world.Passes.OnIdlePeriodStarted();
        var leases = new LeaseWatch(world, plan);
        world.RunUntil(world.Queue.Now + (Timeout * 10), leases.Observe);
        if (world.HighestTerm() > term + (mayHandOver ? 1 : 0) && !world.Exemptions.ExemptsElections(world.HighestTerm() - term))
            throw new StuckException($"LIVE unstable leadership: term {term} has become {world.HighestTerm()} without faults: {Phases.Describe(world)}");
        StuckException.ThrowIfAny(world.Passes.FindBusy(Timeout * 10));
        StuckException.ThrowIfAny(leases.FindLeaseShortfall());
        Settle();
    }

    /// <summary>Transfers leadership while no client writes. The new leader must serve reads. On slow disks, a transfer can time out and is repeated.</summary>
    private void HandOver(RecoveryDeadline deadline)
    {
        SimulatedNode? target = null;
        deadline.Await(() =>
        {
            if (world.LeaderOr(-1) is not (>= 0 and var leader) || !Settlement.AtRest(world)) return "LIVE no node leads after a transfer";
            if (world.Nodes[leader] == target || (target = SuccessorOf(world, world.Nodes[leader])) is null) return null;
            world.Nodes[leader].TransferLeadership(target.Id);
            return world.RunUntil(world.Queue.Now + (Timeout * 2), () => target.IsLeader) ? null : $"LIVE {target.Id} was chosen to lead, but does not";
        });

        // The simulator drops the responses of a diverged node, so no read can succeed if all running nodes have copied a wrong state.
        if (world.Exemptions.DivergedStates.ExemptsUndecided()) return;
        foreach (SimulatedClient client in world.Clients) client.SetGoal(1, readsOnly: true);
        deadline.Await(() => Settlement.FindUnserved(world) is null ? null : "LIVE there are no writes, and reads get no response");
    }

    private void Settle() => new RecoveryDeadline(world, plan).Await(() => Settlement.FindPending(world, plan));
}
