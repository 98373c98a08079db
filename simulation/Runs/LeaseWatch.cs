using DEngine.Core.Raft;
using DEngine.Protocol.Messages;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Runs;

/// <summary>Measures, after the faults have ended, for what fraction of the time the leader's lease serves reads from callers' threads.</summary>
internal sealed class LeaseWatch(SimulatedWorld world, RunPlan plan)
{
    /// <summary>
    /// The minimum fraction of the time that the lease must be held, if heartbeats and their responses are fast enough to renew it without gaps.
    /// </summary>
    private const double ShareMin = 0.95;

    private readonly TimeSpan _begin = world.Queue.Now;
    private readonly long _term = world.HighestTerm();
    private TimeSpan _last = world.Queue.Now;
    private TimeSpan _held;

    /// <summary>Samples the lease after an event. Always returns false, so that it never ends the run.</summary>
    public bool Observe()
    {
        TimeSpan now = world.Queue.Now;
        int leader = world.LeaderOr(-1);
        if (leader >= 0 && world.Nodes[leader] is var node && node.Node!.Gate.Admits(ReadConsistency.Lease, node.Now)) _held += now - _last;
        _last = now;
        return false;
    }

    /// <summary>Returns a failure message if the leader should have held its lease for more of the time, or an empty string otherwise.</summary>
    public string FindLeaseShortfall()
    {
        int leader = world.LeaderOr(-1);

        // If disks can stall, a leader may transfer leadership even without faults.
        if (leader < 0 || world.HighestTerm() != _term || !MustHoldLeaseContinuously(world.Nodes[leader].Node!.Raft)) return "";
        TimeSpan time = _last - _begin;
        return _held >= time * ShareMin
            ? ""
            : $"LIVE {world.Nodes[leader].Id} has held a lease for {_held.TotalSeconds:F3} s of {time.TotalSeconds:F3} s without faults";
    }

    /// <summary>
    /// Returns whether the leader can be expected to hold its lease continuously. A leader whose leadership transfer failed has no lease for the rest of its
    /// term (R4).
    /// </summary>
    private bool MustHoldLeaseContinuously(RaftNode leader)
    {
        return RoundTiming.RenewalGapMax(plan) < plan.Node.Raft.LeaseDuration && RoundTiming.RemembersUntilConfirmed(plan)
            && !leader.HasForfeitedLease && leader.HasCommittedInTerm && plan.Network.BytesPerSecond == 0;
    }
}
