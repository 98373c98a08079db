using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Nemesis;

/// <summary>
/// Randomly decides when an operator upgrades a node, rolls one back, rolls out a new release of a service, or requests the newest feature level.
/// </summary>
internal sealed class UpdateGenerator(RunPlan plan, SimulatedWorld world)
{
    private const int TurnsPerRun = 24;

    private readonly RandomStreams _streams = new(plan.Seed);

    /// <summary>
    /// Whether the operator restarts nodes to roll out the service's new release. Faults alone rarely restart every node while clients are working, so the
    /// version would be raised with nothing in progress, or never.
    /// </summary>
    private readonly bool _rollsOut =
        plan is { Machine: { IsService: true, CreateOld: not null }, Faults.SparesProcesses: false }
            && new RandomStreams(plan.Seed).Of(Concern.Rollout).Chance(0.7);

    /// <summary>
    /// An outdated node gets messages of the new level only if it is rolled back just as the level is raised. In these runs the operator therefore updates
    /// quickly, keeps asking for the new level, and rolls a follower back as soon as the leader has accepted that.
    /// </summary>
    private readonly bool _forcesOutdatedNode =
        plan is { Faults.Updates: Updates.Rolling, IsForming: true } && new RandomStreams(plan.Seed).Of(Concern.Programs, 3, 0).Chance(0.5);
    private long _turns;
    private TimeSpan _pausedUntil;

    public void ScheduleNext()
    {
        if (plan.Faults.Updates == Updates.None && !_rollsOut) return;
        DeterministicRandom random = _streams.Of(Concern.Programs, 1, ++_turns);
        int turns = _forcesOutdatedNode && world.Members.Level < FeatureLevel.Newest ? TurnsPerRun * 10 : TurnsPerRun;
        world.Queue.FirstAfter(random.Between(new TimeSpan(1), plan.SafetyPhase * 2 / turns), new SimulationEvent(EventKind.UpdateDue));
    }

    public void OnDue()
    {
        if (world.IsSettled) return;
        DeterministicRandom random = _streams.Of(Concern.Programs, 2, _turns);
        ScheduleNext();
        if (_rollsOut) RollOut();
        if (plan.Faults.Updates == Updates.None || world.Queue.Now < _pausedUntil) return;

        // A cluster whose nodes are all updated before it is formed starts at the newest level.
        if (_forcesOutdatedNode && world.Checker.CommittedMembership is null) return;
        bool isRolling = plan.Faults.Updates == Updates.Rolling;
        SimulatedNode[] old = Array.FindAll(world.Nodes.ToArray(), node => node.Installed.Level < FeatureLevel.Newest);
        if (isRolling && old.Length > 0 && random.Chance(0.6)) Install(old[random.Next(old.Length)].Position, FeatureLevel.Newest, ref random);
        else if (isRolling && !(_forcesOutdatedNode && world.Members.Level < FeatureLevel.Newest) && random.Chance(0.15)) RollBackRandomNode(ref random);
        else if (world.LeaderOr(-1) is >= 0 and var leader && world.Members.Level < FeatureLevel.Newest) Upgrade(leader, isRolling, ref random);
    }

    /// <summary>Usually restarts a node that runs the old release. A node that restarts usually gets the new release.</summary>
    private void RollOut()
    {
        DeterministicRandom random = _streams.Of(Concern.Rollout, 1, _turns);
        SimulatedNode? old = Array.Find(world.Nodes.ToArray(), node => node is { Node: not null, RunsOldCode: true, MayRunNewCode: true });
        if (old is not null && random.Chance(0.7)) Restart(old.Position, ref random);
    }

    /// <summary>
    /// Requests the newest feature level, and may roll nodes back immediately. Those nodes do not have the entry yet, and the leader still considers them
    /// upgraded.
    /// </summary>
    private void Upgrade(int leader, bool isRolling, ref DeterministicRandom random)
    {
        world.Perform(new UpgradeStep(leader));
        if (world.Nodes[leader].Node?.Raft.Membership.Level != FeatureLevel.Newest) return;
        if (_forcesOutdatedNode) CrashAndRollBackFollower();
        while (isRolling && random.Chance(0.85)) RollBackRandomNode(ref random);
    }

    /// <summary>Crashes a follower and rolls it back. A node that stops gracefully would receive the new level first, and then fail to start.</summary>
    private void CrashAndRollBackFollower()
    {
        SimulatedNode? follower = Array.Find(world.Nodes.ToArray(), node => node is { Node: not null, IsLeader: false } && world.Members.IsMember(node.Id));
        if (follower is null) return;
        world.Perform(new InstallStep(follower.Position, FeatureLevel.OldestServed));
        world.Perform(new CrashStep(follower.Position, Unsynced.Stays, plan.Node.Raft.HeartbeatInterval));
        _pausedUntil = world.Queue.Now + (plan.Node.Raft.ElectionTimeoutMax * 4);
    }

    private void RollBackRandomNode(ref DeterministicRandom random) => Install((int)random.Next(plan.NodeCount), FeatureLevel.OldestServed, ref random);

    private void Install(int node, FeatureLevel level, ref DeterministicRandom random)
    {
        world.Perform(new InstallStep(node, level));
        Restart(node, ref random);
    }

    private void Restart(int node, ref DeterministicRandom random)
    {
        TimeSpan down = random.Between(TimeSpan.FromMilliseconds(1), plan.Node.Raft.ElectionTimeoutMin);
        world.Perform(random.Chance(0.5) ? new StopStep(node, down) : new CrashStep(node, Unsynced.Stays, down));
    }
}
