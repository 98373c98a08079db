using DEngine.Core.Nodes;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Machines.Services;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Machines.Outages;

/// <summary>
/// Simulates the application that hosts the two <see cref="RelayService"/>s of one process. Each service emits events ("parcels"), which its event
/// handler (a "courier") delivers to the other. While its node is the leader, this class runs those handlers, and keeps the partner service busy with
/// order commands, as clients do with the main service. One or both handlers need the external system, which is unavailable for much of the run.
/// </summary>
internal sealed class RelayHost(SimulatedWorld world, RunPlan plan, SimulatedNode node, HostTenure? tenure, DeterministicRandom random)
{
    private readonly ExternalSystemOutage _outage = ExternalSystemOutage.Generate(plan, chance: 1);
    private DeterministicRandom _random = random;
    private Courier[] _couriers = [];
    private long _term;
    private long _unappliedMax;
    private TimeSpan _ordersAt;

    private StateMachineChecker MachineChecker => world.Machine!;

    /// <summary>Returns a node's main service and its partner, or null unless both are running.</summary>
    public static Replica[]? PairOf(SimulatedNode node) =>
        node.OwnReplica is { Outage: null } own && node.Node!.Machines!.Set.Find(MachineDefinition.PartnerName) is { Outage: null } partner
            ? [own, partner]
            : null;

    public static RelayService.Tally TallyOf(Replica replica) => ((RelayService)replica.Code!.Machine).State;

    /// <summary>Runs the application. Call it before each pass of the node.</summary>
    public void Run()
    {
        Node running = node.Node!;
        if (!node.IsLeader || PairOf(node) is not [var own, var partner] pair) return;
        if (_term != running.Raft.Term)
        {
            (_term, _unappliedMax) = (running.Raft.Term, 0);
            if (tenure is null || _couriers.Length == 0)
                _couriers = [new(own, partner, NeedsOutside: plan.Seed % 3 != 0), new(partner, own, NeedsOutside: plan.Seed % 3 != 1)];
            MachineChecker.Backlog.OnNewLeader();
        }

        long unapplied = running.Raft.Log.LastIndex - running.AppliedIndex;
        if (unapplied > _unappliedMax) MachineChecker.Backlog.Allow(unapplied - _unappliedMax);
        _unappliedMax = Math.Max(_unappliedMax, unapplied);
        MachineChecker.Backlog.Check(pair.Sum(replica => replica.Code!.Service!.Published.Events.Bytes), [TallyOf(own), TallyOf(partner)]);

        if (tenure?.IsActive ?? true) Array.ForEach(_couriers, Run);
        if (!MachineChecker.MayRunTimersAndCalls || world.Queue.Now < _ordersAt) return;
        _ordersAt = world.Queue.Now + _random.Between(TimeSpan.Zero, plan.Node.Raft.ElectionTimeoutMax);
        node.Submit(partner, CallText.Read(RelayService.OrderText));
    }

    /// <summary>
    /// Runs one event handler. It sends each event that it receives, and retries until the other service has applied it. A new leader sends some events again,
    /// with the same idempotency keys.
    /// </summary>
    private void Run(Courier courier)
    {
        if (!node.IsInProgress(courier.Report) && courier.Cursor.Progress is { } progress) courier.Report = node.Submit(courier.From, progress);
        if (node.IsInProgress(courier.Delivery)) return;
        if (courier.Sent is { } sent && sent == courier.Cursor.Next() && TallyOf(courier.To).Taken >= ParcelIn(sent, courier.From).Number)
        {
            if (courier.From.Name == MachineDefinition.Name) MachineChecker.Deliveries.OnHandled(RelayService.Courier, sent);
            courier.Cursor.OnHandled();
            world.Contents.Add(Quantity.RelayedEvents);
        }

        if (courier.Cursor.Next() is not { } next || (courier.NeedsOutside && _outage.IsOn(world))) return;
        ServiceCommand.Call delivery = CallText.Read(RelayService.DeliveryOf(ParcelIn(next, courier.From), next));
        (courier.Sent, courier.Delivery) = (next, node.Submit(courier.To, CallText.Numbered(delivery, _random.NextUInt64()), sender: courier.From.Name));
    }

    private static RelayService.Parcel ParcelIn(StoredEvent stored, Replica from) =>
        (RelayService.Parcel)from.Code!.Service!.Messages.Find(stored.Name)!.Format.Read(stored.Json.Span)!;

    private sealed record Courier(Replica From, Replica To, bool NeedsOutside)
    {
        public HandlerCursor Cursor { get; } = new(From.Code!.Service!, RelayService.Courier);

        /// <summary>The event that the handler sent last.</summary>
        public StoredEvent? Sent { get; set; }

        /// <summary>The token of the command that carries <see cref="Sent"/>.</summary>
        public ulong Delivery { get; set; }

        /// <summary>The token of the handler's last progress report.</summary>
        public ulong Report { get; set; }
    }
}
