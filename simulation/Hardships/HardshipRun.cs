using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Drawing;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Workload;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Hardships;

/// <summary>
/// The end of a run with a <see cref="Hardship"/>. The store is filled, the hardship strikes, and disks and links stay as small and slow as they are. With only
/// the steps that the nodes advise, the cluster must serve again, at a fair price and with every acknowledged value.
/// </summary>
internal sealed class HardshipRun
{
    /// <summary>Puts that fail in a row before filling ends. A disk that is short of room only until the next checkpoint refuses fewer.</summary>
    private const int FailuresInARowMax = 8;

    /// <summary>What a snapshot may take for a key beside the key and its value.</summary>
    private const int OverheadBytes = 64;

    private const double SentPerByteMax = 1.2;

    private readonly SimulatedWorld _world;
    private readonly RunPlan _plan;
    private readonly KeptValues _values;
    private readonly AdvisedOperator _operator;
    private DeterministicRandom _random;

    public HardshipRun(SimulatedWorld world, RunPlan plan)
    {
        (_world, _plan) = (world, plan);
        _values = new KeptValues(world, plan);
        _operator = new AdvisedOperator(world, plan, _values);
        _random = new Draws(plan.Seed).Of(Concern.Hardship, 2);
    }

    private TimeSpan Timeout => _plan.Node.Raft.ElectionTimeoutMax;

    /// <summary>Time for the operator's steps, and to read and send the state several times.</summary>
    private TimeSpan Patience => (Timeout * 100) + (_plan.Disk.ReadLatency * (10 * _values.Count))
        + (_plan.Network.BytesPerSecond is > 0 and var width ? TimeSpan.FromSeconds(3.0 * _values.Bytes / width) : TimeSpan.Zero);

    public Ending Run()
    {
        foreach (SimulatedClient client in _world.Clients) client.SetGoal(0);
        Fill();
        (long term, int filled) = (_world.HighestTerm(), _values.Count);
        SimulatedNode follower = _world.Nodes[(_world.LeaderOr(0) + 1) % _plan.NodeCount];
        long received = follower.BulkBytesReceived;
        _world.HardshipFaults.ScheduleNext();
        Strike(follower);

        // The room of deleted keys has to come back, so one put is not enough there.
        bool serves = ServesAgain(putsOwed: _plan.Hardship == Hardship.FullDisks ? Math.Max(1, filled / 8) : 1);
        if (_operator.HasDeclinedEmptyStore) return new Ending(RunVerdict.Unrecoverable, "files are gone for good, and the operator was warned that accepting the loss would empty the store");
        if (!serves) return NoWayOut("the cluster does not serve again with all its nodes");
        if (_values.FindUnreadable() is { } key) return NoWayOut($"{key} cannot be read");
        if (_plan is { Hardship: Hardship.LostDisk, HardshipFaults: 0 } && FindWaste(_world.HighestTerm() - term, follower.BulkBytesReceived - received) is { } waste)
            return Ending.StuckIf($"PRICE {waste} to replace {follower.Id}");
        Phases.CompareDigests(_world);
        if (Phases.JudgeHistory(_world) is { Length: > 0 } undecided) return Ending.StuckIf(undecided);
        return _world.Branches.HasForked ? new Ending(RunVerdict.Unrecoverable, Phases.DescribeLoss(_world)) : Ending.Passed;
    }

    private void Fill()
    {
        _world.RunUntil(_world.Queue.Now + Patience, IsWhole);

        // Only its followers can tell a leader with a larger disk that the cluster is full.
        if (_plan is { Hardship: Hardship.FullDisks, NodeCount: > 1, Disk.CapacityBytes: < long.MaxValue } && _random.Chance(0.3))
            _world.Nodes[_world.LeaderOr(0)].Disk.CapacityBytes *= 2;
        for (int failures = 0; _values.Count < _plan.Workload.KeyCount && failures < FailuresInARowMax;)
        {
            failures = _values.Put() ? 0 : failures + 1;
            if (failures > 0) Wait(Timeout);
        }

        Wait(Timeout);
    }

    private void Strike(SimulatedNode follower)
    {
        if (_plan.Hardship == Hardship.LostDisk) _world.Empty(follower);
        if (_plan.Hardship == Hardship.SmallerDisk) ShrinkDisk(follower);
        if (_plan.Hardship == Hardship.MissingPages) MovePagesAway();
        if (_plan.Hardship == Hardship.FailingReads) FailReads();
        Wait(Timeout);
    }

    /// <summary>The others save first, so that the follower needs the state and not the log.</summary>
    private void ShrinkDisk(SimulatedNode follower)
    {
        foreach (SimulatedNode node in _world.Nodes) node.SaveSnapshot();
        Wait(Timeout * 3);
        _world.Empty(follower);
        follower.Disk.CapacityBytes = _values.Bytes * _random.Between(6, 9) / 10;
    }

    private void MovePagesAway()
    {
        int spared = _random.Chance(0.75) ? -1 : (int)_random.Next(_plan.NodeCount);
        foreach (SimulatedNode node in _world.Nodes) _world.Restart(node, node.Position == spared ? null : () => node.MovePageAway(_random.Next(int.MaxValue)));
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

        Wait(Timeout * _random.Between(1, 5));
        foreach (SimulatedNode node in _world.Nodes) node.Faults.EndFailingReads();
    }

    /// <summary>The application keeps writing while the operator works.</summary>
    private bool ServesAgain(int putsOwed)
    {
        for (TimeSpan end = _world.Queue.Now + Patience; _world.Queue.Now < end && !_operator.HasDeclinedEmptyStore; Wait(Timeout))
        {
            // Each fault may make a transfer begin again, so the time counts from the last one.
            bool isCalm = _world.HardshipFaults.AreOver;
            if (!isCalm) end = _world.Queue.Now + Patience;
            else foreach (SimulatedNode node in _world.Nodes) node.Faults.Disarm();
            bool isWell = !_operator.FollowAdvice() && _world.RunUntil(_world.Queue.Now + Timeout, IsWhole) && isCalm;
            while (_values.Put() && isWell)
            {
                if (--putsOwed == 0) return true;
            }
        }

        return false;
    }

    private bool IsWhole() => _world.LeaderOr(-1) >= 0 && Phases.AtRest(_world)
        && _world.Nodes.ToArray().All(node => _world.TakesPart(node) && _world.Members.IsVoter(node.Id));

    private string? FindWaste(long elections, long sentBytes)
    {
        long stateBytes = _values.Bytes + (OverheadBytes * _world.States.LastIndex);
        return elections > 0 ? $"{elections} elections were held"
            : sentBytes > SentPerByteMax * stateBytes ? $"{sentBytes} bytes were sent for a state of at most {stateBytes}"
            : null;
    }

    private void Wait(TimeSpan time)
    {
        TimeSpan end = _world.Queue.Now + time;
        _world.RunUntil(end);
        _world.AdvanceTo(end);
    }

    private Ending NoWayOut(string what) => Ending.StuckIf($"OUT {what} after {_plan.Hardship}; the operator has done: {_operator.Steps}. {Phases.Describe(_world)}");
}
