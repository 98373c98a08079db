using System.Numerics;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Operators;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Workload;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.LastingFaults;

/// <summary>
/// The final phase of a run with one or two lasting faults (<see cref="LastingFault"/>).
/// The store is filled, the faults are injected, and disks and links stay as small and slow as they are.
/// With only the steps that the nodes recommend, the cluster must serve requests again, at a reasonable cost and with every acknowledged value.
/// </summary>
internal sealed class LastingFaultRun
{
    /// <summary>
    /// The number of consecutive failed puts that ends the filling of the store. A disk that is short of space only until the next checkpoint rejects fewer
    /// puts.
    /// </summary>
    private const int FailuresInARowMax = 8;

    /// <summary>The maximum overhead of one key in a snapshot, in addition to the key and its value.</summary>
    private const int OverheadBytes = 64;

    private const double SentPerByteMax = 1.2;

    private readonly SimulatedWorld _world;
    private readonly RunPlan _plan;
    private readonly AcknowledgedValues _values;
    private readonly ScriptedOperator _operator;
    private readonly MemberFaults _members;
    private DeterministicRandom _random;
    private bool _mustTakeMemberDown;

    public LastingFaultRun(SimulatedWorld world, RunPlan plan)
    {
        (_world, _plan) = (world, plan);
        _values = new AcknowledgedValues(world, plan);
        _operator = world.Operator;
        (_operator.Values, _operator.ReplacesMembers) = (_values, true);
        _members = new MemberFaults(world, plan);
        _random = new RandomStreams(plan.Seed).Of(Concern.Hardship, 2);
    }

    private TimeSpan Timeout => _plan.Node.Raft.ElectionTimeoutMax;

    /// <summary>The time allowed for the operator's steps, and for reading and sending the state several times.</summary>
    private TimeSpan RecoveryTimeout => (Timeout * 100) + TransferTime;

    private TimeSpan TransferTime => (_plan.Disk.ReadLatency * (10 * _values.Count))
        + (_plan.Network.BytesPerSecond is > 0 and var width ? TimeSpan.FromSeconds(3.0 * _values.Bytes / width) : TimeSpan.Zero);

    public Ending Run()
    {
        foreach (SimulatedClient client in _world.Clients) client.SetGoal(0);
        _world.RunUntil(_world.Queue.Now + RecoveryTimeout, IsRecovered);

        // A member that goes down early falls behind the leader's log. One that goes down late may interrupt a transfer or a repair.
        _mustTakeMemberDown = Has(LastingFault.MemberDown);
        if (_mustTakeMemberDown && _random.Chance(0.6)) TakeMemberDown();
        FillStore();
        (long term, int filled) = (_world.HighestTerm(), _values.Count);
        SimulatedNode? follower = Has(LastingFault.LostDisk | LastingFault.SmallerDisk) ? _members.SelectFollower() : null;
        long received = follower?.BulkBytesReceived ?? 0;
        _world.BackgroundFaults.ScheduleNext();
        InjectLastingFaults(follower);

        // After an ordinary fault, the quorum may need a member that first has to receive the whole state.
        var progress = new QuorumProgressChecker(_world, _plan, _members, (Timeout * 10) + (_plan.BackgroundFaultCount > 0 ? TransferTime : TimeSpan.Zero));
        if (BitOperations.PopCount((uint)_plan.LastingFault) > 1 && progress.IsQuorumHealthy) WriteWithoutOperator(progress);

        // The space of deleted keys must be reclaimed, so a single put is not enough after the disks were full.
        bool serves = ServesAgain(progress, requiredPuts: Has(LastingFault.FullDisks) ? Math.Max(1, filled / 8) : 1);

        // The member that is down may have the only log that is left, and then the cluster has to wait for it.
        if (!serves && _members.Down is not null && _world.Nodes.ToArray().All(node => node == _members.Down || node.Durable.LastIndex == 0))
        {
            _members.BringBack();
            serves = ServesAgain(progress, requiredPuts: 1);
        }

        if (_operator.HasDeclinedEmptyStore)
            return new Ending(RunVerdict.Unrecoverable,
                "files are permanently lost, and the operator was warned that accepting the loss would empty the store");
        if (!serves) return StuckEnding("the cluster does not serve again with all its nodes");
        if (_members.Down is { } down)
        {
            if (_values.FindUnreadable() is { } unavailable) return StuckEnding($"{unavailable} cannot be read while {down.Id} is down");
            _members.BringBack();
            if (!ServesAgain(progress, requiredPuts: 1)) return StuckEnding($"{down.Id} does not catch up when it returns");
        }

        if (_values.FindUnreadable() is { } key) return StuckEnding($"{key} cannot be read");
        if (_plan is { LastingFault: LastingFault.LostDisk, BackgroundFaultCount: 0 }
            && FindWaste(_world.HighestTerm() - term, follower!.BulkBytesReceived - received) is { } waste)
        {
            return Ending.StuckIf($"PRICE {waste} to replace {follower.Id}");
        }

        Phases.CompareDigests(_world);
        if (Phases.CheckHistory(_world) is { Length: > 0 } undecided) return Ending.StuckIf(undecided);
        return _world.Branches.HasForked ? new Ending(RunVerdict.Unrecoverable, Phases.DescribeLoss(_world)) : Ending.Passed;
    }

    private bool Has(LastingFault anyOf) => (_plan.LastingFault & anyOf) != 0;

    private void FillStore()
    {
        // A leader with a larger disk can learn only from its followers that the cluster is full.
        if (Has(LastingFault.FullDisks) && _plan is { NodeCount: > 1, Disk.CapacityBytes: < long.MaxValue } && _random.Chance(0.3))
            _world.Nodes[_world.LeaderOr(0)].Disk.CapacityBytes *= 2;
        for (int failures = 0; _values.Count < _plan.Workload.KeyCount && failures < FailuresInARowMax;)
        {
            failures = _values.Put() ? 0 : failures + 1;
            if (failures > 0) _world.RunFor(Timeout);
        }

        _world.RunFor(Timeout);
    }

    private void InjectLastingFaults(SimulatedNode? follower)
    {
        if (Has(LastingFault.LostDisk)) _world.Empty(follower!);
        if (Has(LastingFault.SmallerDisk)) ShrinkDisk(follower!);
        if (Has(LastingFault.CorruptedState)) _members.CorruptOne();
        if (Has(LastingFault.MissingPages)) MovePagesOut();
        if (Has(LastingFault.FailingReads)) FailReads();
        _world.RunFor(Timeout);
    }

    /// <summary>Keeps writing while the operator does nothing. This lasts longer than the quorum may stall, so that no repair can hide a stall.</summary>
    private void WriteWithoutOperator(QuorumProgressChecker progress)
    {
        _world.Contents.RecordMax(Quantity.UnattendedFaultPairs, 1);
        for (TimeSpan end = _world.Queue.Now + (Timeout * 15); _world.Queue.Now < end; _world.RunFor(Timeout))
        {
            DisarmIfCalm();
            Put(progress);
        }
    }

    /// <summary>
    /// Replaces the follower's disk with an empty one that is too small for the state. The nodes save snapshots first, so that the follower needs the state and
    /// not the log.
    /// </summary>
    private void ShrinkDisk(SimulatedNode follower)
    {
        foreach (SimulatedNode node in _world.Nodes)
        {
            if (node.Node is not null) node.SaveSnapshot();
        }

        _world.RunFor(Timeout * 3);
        _world.Empty(follower);
        follower.Disk.CapacityBytes = _values.Bytes * _random.Between(6, 9) / 10;
    }

    private void MovePagesOut()
    {
        int spared = _random.Chance(0.75) ? -1 : (int)_random.Next(_plan.NodeCount);
        foreach (SimulatedNode node in _world.Nodes) _world.Restart(node, node.Position == spared ? null : () => node.MovePageOut(_random.Next(int.MaxValue)));
        _operator.HasFiles = _random.Chance(0.7);
    }

    private void FailReads()
    {
        string suffix = _random.Next(4) switch { 0 => "", 1 => ".snap", _ => ".page" };
        double restarts = _random.Next(3) / 2.0;
        foreach (SimulatedNode node in _world.Nodes) node.Faults.FailReads(node.Position, suffix, down: Timeout);
        foreach (SimulatedNode node in _world.Nodes)
        {
            _values.Touch(node.Position, _random.Next(int.MaxValue));
            if (_random.Chance(restarts)) _world.Restart(node);
        }

        _world.RunFor(Timeout * _random.Between(1, 5));
        foreach (SimulatedNode node in _world.Nodes) node.Faults.EndFailingReads();
    }

    /// <summary>
    /// Keeps writing while the operator follows advice. Returns true if the cluster recovers in time and then acknowledges
    /// <paramref name="requiredPuts"/> puts.
    /// </summary>
    private bool ServesAgain(QuorumProgressChecker progress, int requiredPuts)
    {
        for (TimeSpan end = _world.Queue.Now + RecoveryTimeout; _world.Queue.Now < end && !_operator.HasDeclinedEmptyStore; _world.RunFor(Timeout))
        {
            // Each fault may restart a transfer, so the deadline is measured from the last fault.
            bool isCalm = DisarmIfCalm();
            if (!isCalm) end = _world.Queue.Now + RecoveryTimeout;
            bool isWell = _operator.Act() is null && _world.RunUntil(_world.Queue.Now + Timeout, IsRecovered) && isCalm;

            // The other fault may be over before the member has gone down.
            if (_mustTakeMemberDown && (isWell || _random.Chance(0.3)))
            {
                TakeMemberDown();
                isWell = false;
            }

            while (Put(progress) && isWell)
            {
                if (--requiredPuts == 0) return true;
            }
        }

        return false;
    }

    private void TakeMemberDown()
    {
        _mustTakeMemberDown = false;
        _members.TakeOneDown();
    }

    private bool Put(QuorumProgressChecker progress)
    {
        bool isAcknowledged = _values.Put();
        progress.OnWrite(isAcknowledged);
        return isAcknowledged;
    }

    /// <summary>Returns whether the ordinary faults are over, and then cancels the disk faults that they have left armed.</summary>
    private bool DisarmIfCalm()
    {
        if (!_world.BackgroundFaults.AreOver) return false;
        foreach (SimulatedNode node in _world.Nodes) node.Faults.Disarm();
        return true;
    }

    /// <summary>
    /// Returns true if the cluster has a leader, is at rest, and has recovered all of its voters except one that is kept down. Only a scrub is certain to find
    /// a corrupted value, so without scrubbing the value need not have been repaired.
    /// </summary>
    private bool IsRecovered() => _world.LeaderOr(-1) >= 0 && Settlement.AtRest(_world) && _world.Nodes.ToArray().All(node =>
        node == _members.Down || (_world.TakesPart(node) && _world.Members.IsVoter(node.Id) && !(_plan.Disk.Scrub is not null && node.HasLostValue)));

    private string? FindWaste(long elections, long sentBytes)
    {
        long stateBytes = _values.Bytes + (OverheadBytes * _world.States.LastIndex);
        return elections > 0 ? $"{elections} elections were held"
            : sentBytes > SentPerByteMax * stateBytes ? $"{sentBytes} bytes were sent for a state of at most {stateBytes}"
            : null;
    }

    private Ending StuckEnding(string what) =>
        Ending.StuckIf($"OUT {what} after {_plan.LastingFault}; the operator's steps: {_operator.Steps}; {_operator.Act()}. {Phases.Describe(_world)}");
}
