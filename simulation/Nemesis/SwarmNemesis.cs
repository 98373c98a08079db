using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Nemesis;

/// <summary>
/// Generates random faults according to the seed's plan. Some come at random times. Others, called strikes, follow a critical event at a node (a
/// "moment"), such as a commit or a startup.
/// </summary>
internal sealed class SwarmNemesis(RunPlan plan, SimulatedWorld world) : INemesis
{
    private readonly RandomStreams _streams = new(plan.Seed);
    private readonly FaultStepGenerator _steps = new(plan, world);
    private readonly ReaderGenerator _readers = new(plan, world);
    private readonly List<Moment> _struck = [];
    private readonly long[,] _moments = new long[Enum.GetValues<Moment>().Length, plan.NodeCount];
    private long _faults;
    private long _fullStops;

    public BackupGenerator Backups { get; } = new(plan, world);

    public ClientRestartGenerator ClientRestarts { get; } = new(plan, world);

    public UpdateGenerator Updates { get; } = new(plan, world);

    private bool IsWaitingForClusterToForm => plan.Faults.SparesForming && world.Checker.CommittedMembership is null;

    public FrameFate FateOf(in FrameName frame)
    {
        DeterministicRandom random = _streams.Of(Concern.FrameFate, frame.Subject, frame.Ordinal);
        FrameFate fate = FrameFateGenerator.Generate(plan.Network, frame.Kind, ref random);

        // Clients and nodes communicate over intact connections, on which nothing is duplicated or corrupted.
        return frame.Kind is null && fate.Kind != FateKind.Lost ? FrameFate.Arrives : fate;
    }

    public CrashNewLeaderStep? OnNewLeader(int node, long term)
    {
        DeterministicRandom random = _streams.Of(Concern.NewLeader, node, term);
        if (world.IsSettled || IsWaitingForClusterToForm || !random.Chance(plan.Faults.MishapOfNewLeader)) return null;
        if (random.Chance(0.3) && !plan.Faults.SparesProcesses)
        {
            // Crash in the pass that made the node the leader. Its first entry is on its own disk, and has reached some of the other nodes or none.
            return new CrashNewLeaderStep(node, term, random.Between(1, plan.NodeCount + 2), DrawDuration(ref random));
        }

        // Wait at least one tick, because faults are injected between events.
        TimeSpan delay = random.Chance(0.5) ? new TimeSpan(1) : random.Between(new TimeSpan(1), plan.Network.DelayMax * 4);
        world.Queue.FirstAfter(delay, new SimulationEvent(EventKind.NewLeaderFault, Number: node, From: (int)term));
        return null;
    }

    /// <summary>Starts the nemesis by scheduling the first fault, the first reader and the other random activities.</summary>
    public void Begin()
    {
        ScheduleNext();
        Backups.Begin();
        ClientRestarts.ScheduleNext();
        Updates.ScheduleNext();
        if (_readers.IsOn) _readers.ScheduleNext();
    }

    /// <summary>Performs a read from a caller's thread.</summary>
    public void OnThreadReads()
    {
        if (world.IsSettled) return;
        Step read = _readers.Generate();
        _readers.ScheduleNext();
        world.Perform(read);
    }

    /// <summary>Stops a node whose disk is full, so that the rejected writes are still waiting during the shutdown.</summary>
    public void StopNodeWithFullDisk(int node)
    {
        if (world.IsSettled || world.Nodes[node].Node is not { IsStorageFull: true }) return;
        DeterministicRandom random = _streams.Of(Concern.Fault, 2, ++_fullStops);
        world.Perform(new StopStep(node, DrawDuration(ref random)));
    }

    /// <summary>Injects the next scheduled fault.</summary>
    public void OnFault()
    {
        if (world.IsSettled) return;
        DeterministicRandom random = _streams.Of(Concern.Fault, 1, _faults);
        ScheduleNext();
        if (IsWaitingForClusterToForm) return;
        _steps.Generate(plan.Faults.Pick(ref random), ref random);
        Backups.AfterFault();
        GenerateSuspicions();
    }

    /// <summary>Injects a fault at a node that was elected a moment ago.</summary>
    public void OnNewLeaderFault(int node, long term)
    {
        if (world.IsSettled) return;
        DeterministicRandom random = _streams.Of(Concern.NewLeader, node, -term);
        if (plan.Faults.EchoesOfNewLeader > 0 && random.Chance(plan.Faults.EchoesOfNewLeader))
        {
            // At most one node hears from the new leader, so that the others do not correct what it believes about them.
            int bridge = (int)random.Next(plan.NodeCount);
            if (random.Chance(0.7)) world.Perform(new CutStep(Shapes.OutgoingLinks(plan.NodeCount, node, bridge), DrawDuration(ref random)));
            world.Perform(FaultStepGenerator.GenerateReplay(node, MessageKind.AppendAccepted, ref random));
            return;
        }

        TimeSpan duration = DrawDuration(ref random);
        world.Perform((plan.Faults.SparesProcesses ? random.Between(4, 8) : random.Next(8)) switch
        {
            0 => new CrashStep(node, Unsynced.Stays, duration),
            1 => new CutStep(Shapes.Isolate(plan.NodeCount, node, bridge: (int)random.Next(plan.NodeCount)), duration),
            2 => _steps.GenerateEcho(node, ref random),
            3 => new CrashInPassStep(node, random.Between(1, 12), duration),
            _ => new CutStep(Shapes.Isolate(plan.NodeCount, node), duration),
        });
    }

    public void OnMoment(Moment moment, int node)
    {
        ClientRestarts.OnMoment(moment, node);
        double probability = plan.Faults.Moments[(int)moment];
        if (probability == 0 || world.IsSettled || IsWaitingForClusterToForm) return;
        long subject = ((long)moment << 8) + node;
        DeterministicRandom random = _streams.Of(Concern.Moment, subject, ++_moments[(int)moment, node]);
        if (!random.Chance(probability)) return;

        // Wait at least one tick, because faults are injected between events. Some moments wait longer: a process that has just started has nothing in progress
        // yet, and a node that acknowledges before it syncs should first acknowledge the entries that replace its own.
        bool isLater = moment is Moment.Start or Moment.Lacking || (moment == Moment.Conflict && plan.Disk.Flush is not null);
        TimeSpan longest = moment is Moment.Start or Moment.Lacking ? plan.Node.Raft.ElectionTimeoutMin : plan.Network.DelayMax * (isLater ? 6 : 2);
        TimeSpan delay = !isLater && random.Chance(0.6) ? new TimeSpan(1) : random.Between(new TimeSpan(1), longest);
        _struck.Add(moment);
        world.Queue.FirstAfter(delay, new SimulationEvent(EventKind.Strike, From: _struck.Count, Number: node));
    }

    /// <summary>Injects a fault at a node at the moment that was chosen for it.</summary>
    public void OnStrike(int node, int ordinal)
    {
        if (world.IsSettled) return;
        DeterministicRandom random = _streams.Of(Concern.Strike, node, ordinal);
        _steps.GenerateStrike(_struck[ordinal - 1], node, ref random);
    }

    /// <summary>
    /// Makes followers falsely suspect their leader. This accompanies another fault, because a false suspicion can do harm only when the leader is not heard
    /// from and still holds its lease.
    /// </summary>
    private void GenerateSuspicions()
    {
        DeterministicRandom random = _streams.Of(Concern.Suspicion, 0, _faults);
        if (!random.Chance(0.25)) return;
        for (int node = 0; node < plan.NodeCount; node++)
        {
            if (world.Nodes[node].Node is { Raft: { IsLeader: false, Leader.IsNone: false } } && random.Chance(0.7)) world.Perform(new SuspectStep(node));
        }
    }

    private void ScheduleNext()
    {
        if (plan.Faults.TotalWeight == 0) return;
        DeterministicRandom random = _streams.Of(Concern.Fault, 0, ++_faults);
        world.Queue.FirstAfter(random.Between(new TimeSpan(1), plan.Faults.Interval * 2), new SimulationEvent(EventKind.Fault));
    }

    private TimeSpan DrawDuration(ref DeterministicRandom random) => random.Between(TimeSpan.FromMilliseconds(1), plan.Faults.DurationMax);
}
