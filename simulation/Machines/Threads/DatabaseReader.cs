using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Machines.Threads;

/// <summary>
/// One thread of an application that queries its database with linearizable or lease consistency. Like the host, it lets the node confirm the read, and waits
/// for the steps that the replica had been given by then. It then reads at the earliest possible moment.
/// </summary>
internal sealed class DatabaseReader(SimulatedWorld world, SimulatedNode node, DeterministicRandom random)
{
    private DeterministicRandom _random = random;
    private long _acceptedIndex, _finishedIndex;
    private bool _hasOutage;

    /// <summary>The entry that the confirmed read waits for, and the newest one whose effect a caller had seen when that read began.</summary>
    private (long Target, long Seen)? _waiting;

    public bool IsWaiting => _waiting is not null;

    private LateResultChecker Results => world.Machine!.LateResults!;

    /// <summary>Begins a read after a pause, unless the faults have ended by then.</summary>
    public void Think() => world.Transactions!.After(node, _random.Between(TimeSpan.Zero, world.Transactions.ThinkTimeMax * 2), () =>
    {
        if (world.IsSettled || node.IsStopping) return;
        long seen = Results.SeenIndex;
        node.SubmitRead(!world.HasClockFault && _random.Chance(0.3) ? ReadConsistency.Lease : ReadConsistency.Linearizable, isConfirmed =>
        {
            if (isConfirmed) _waiting = (_acceptedIndex, seen);
            else Think();
            TryRead();
        });
    });

    public void OnProgress(long acceptedIndex, long finishedIndex)
    {
        (_acceptedIndex, _finishedIndex) = (acceptedIndex, finishedIndex);
        TryRead();
    }

    public void OnOutage(bool hasOutage)
    {
        _hasOutage = hasOutage;
        TryRead();
    }

    private void TryRead()
    {
        if (_waiting is not var (target, seen) || _finishedIndex < target || _hasOutage) return;
        _waiting = null;
        world.Checker.Check(node.Position, node.Node!);
        Results.OnRead(node.Id, seen, node.DatabaseThread!.Machine!.Inner);
        world.Contents.Add(Quantity.DatabaseReads);
        Think();
    }
}
