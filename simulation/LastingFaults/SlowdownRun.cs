using DEngine.Core.Nodes;
using DEngine.Protocol.Client;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Workload;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.LastingFaults;

/// <summary>
/// The final phase of a run with <see cref="LastingFault.SlowCommands"/>. In-process callers send fast commands or batches until each sending node has
/// reached its window, the limit on the commands that it may have in flight. Then every command takes <see cref="ApplicationPlan.SlowCallMax"/> for a
/// while. There must be no election, every caller must learn by its deadline whether its command was applied or rejected, and the cluster must return
/// to its earlier rate by itself.
/// </summary>
internal sealed class SlowdownRun(SimulatedWorld world, RunPlan plan)
{
    private const byte Command = (byte)'z';

    /// <summary>
    /// The fraction of its earlier rate that the cluster must reach again. The rate is measured over a few round trips, so it varies. The limit still
    /// detects a node whose window stays at one member's share of the total, because that gives less than a third of the rate.
    /// </summary>
    private const double RecoveredRateMin = 0.5;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5), Step = TimeSpan.FromMilliseconds(10);
    private static readonly byte[] Prefix = NamePrefix.Of(MachineDefinition.Name);

    /// <summary>The load to send. Only a new cluster has the feature level for batches.</summary>
    private readonly SlowdownTraffic _traffic = plan.IsForming ? SlowdownTraffic.Of(plan.Seed) : SlowdownTraffic.Of(plan.Seed) with { BatchSize = 1 };
    private readonly int[] _inFlight = new int[plan.NodeCount];
    private readonly int[] _applied = new int[plan.NodeCount];
    private long _term;
    private bool _mayBeOverloaded;
    private long _largestBacklog;
    private long _countedThrough;

    /// <summary>The number of callers at each sending node. Together they have more commands than the node's largest window.</summary>
    private int Callers => _traffic.BatchSize == 1 ? 1200 : 5000 / _traffic.BatchSize;

    public Ending Run()
    {
        foreach (SimulatedClient client in world.Clients) client.SetGoal(0);
        if (world.Machine is null) return Ending.StuckIf("SLOW the run needs the setting \"own-machine yes\"");
        if (!WaitUntilIdle()) return Ending.StuckIf($"LIVE not at rest before the commands: {Phases.Describe(world)}");
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Hardship, 6);
        SimulatedNode[] all = [.. world.Nodes.ToArray().Where(world.TakesPart)];
        SimulatedNode[] first = _traffic.Senders == Senders.All ? all : [all[random.Next(all.Length)]];
        _term = world.HighestTerm();

        // The leader's commands are applied first, so it counts as a single sender until the followers have been sending for a few round trips.
        double rate = MeasureRate(first);
        CheckBacklog((_traffic with { Senders = Senders.OthersJoin }).DocumentedLimits.Backlog);
        SlowDown(_traffic.Senders == Senders.One ? first : all);
        CheckRecovery(first, rate);
        if (!WaitUntilIdle()) return Ending.StuckIf($"LIVE not at rest after slow commands: {Phases.Describe(world)}");
        if (plan.IsForming) SendBatchAfterSlowCommands(first[0]);
        CheckTerm();
        Phases.CompareDigests(world);
        world.Machine.CheckContexts();
        return Ending.StuckIf(Phases.CheckHistory(world));
    }

    private static byte[] Encode(int commands) => commands == 1 ? [.. Prefix, Command]
        : CommandBatch.Encode(Prefix, [.. Enumerable.Repeat<ReadOnlyMemory<byte>>(new[] { Command }, commands)]).Span.ToArray();

    /// <summary>Sends at full speed until the windows have grown, and returns the operations per second from then on.</summary>
    private double MeasureRate(SimulatedNode[] senders)
    {
        SendOperations(senders, Callers * 3 / 2);
        (TimeSpan start, int before) = (world.Queue.Now, _applied.Sum());
        SendOperations(senders, Callers * 3 / 2);
        return (_applied.Sum() - before) / (world.Queue.Now - start).TotalSeconds;
    }

    private void SendOperations(SimulatedNode[] senders, int count)
    {
        (int[] before, TimeSpan deadline) = ([.. _applied], world.Queue.Now + RequestTimeout);
        while (senders.Any(node => _applied[node.Position] - before[node.Position] < count / senders.Length) && world.Queue.Now < deadline)
            SendAndWait(senders, Callers);
    }

    /// <summary>New operations keep arriving, and compete with the retries of earlier ones.</summary>
    private void SlowDown(SimulatedNode[] senders)
    {
        (world.CommandTime, _mayBeOverloaded, _largestBacklog, _countedThrough) = (plan.Application.SlowCallMax, true, 0, 0);
        SendAndWait(senders, Callers);
        (TimeSpan slowedAt, int arrivals) = (world.Queue.Now, _traffic.BatchSize == 1 ? 3 : 1);
        while (world.Queue.Now < slowedAt + (plan.Node.ForwardTimeout / 2)) SendAndWait(senders, arrivals);

        // Retries are in the log from here on. They take no time to apply, so they are not part of the backlog.
        CheckBacklog(_traffic.DocumentedLimits.Backlog);
        while (world.Queue.Now < slowedAt + RequestTimeout) SendAndWait(senders, arrivals);
        world.CommandTime = null;
    }

    /// <summary>The backlog drains for one second, during which a few operations arrive. After that, nothing may be rejected.</summary>
    private void CheckRecovery(SimulatedNode[] senders, double earlierRate)
    {
        for (int step = 0; step < 100; step++) SendAndWait(senders, step % 5 == 0 ? 1 : 0);
        _mayBeOverloaded = false;
        if (MeasureRate(senders) is var rate && rate < earlierRate * RecoveredRateMin)
            throw new ViolationException($"SLOW the cluster applied {earlierRate:F0} operations per second before the slowdown, and only {rate:F0} after it");
    }

    /// <summary>
    /// Checks that a large batch is accepted after slow commands. The cost of earlier commands does not predict the cost of a batch, so it is no reason to
    /// reject one.
    /// </summary>
    private void SendBatchAfterSlowCommands(SimulatedNode node)
    {
        world.CommandTime = TimeSpan.FromMilliseconds(5);
        for (int i = 0; i < 20; i++) Send(node, commands: 1);
        WaitUntilIdle();
        world.CommandTime = null;
        Send(node, CommandBatch.CommandsMax);
        WaitUntilIdle();
    }

    private bool WaitUntilIdle() => world.RunUntil(
        world.Queue.Now + (plan.Node.Raft.ElectionTimeoutMax * 60), () => _inFlight.Sum() == 0 && world.LeaderOr(-1) >= 0 && Settlement.AtRest(world));

    private void SendAndWait(SimulatedNode[] senders, int operationsMax)
    {
        foreach (SimulatedNode node in senders)
        {
            for (int left = Math.Min(operationsMax, Callers - _inFlight[node.Position]); left > 0; left--) Send(node, _traffic.BatchSize);
        }

        TimeSpan end = world.Queue.Now + Step;
        world.RunUntil(end, () =>
        {
            if (world.LeaderOr(-1) is >= 0 and var position && world.Nodes[position].Node is { } leader) MeasureBacklog(leader);
            return false;
        });
        world.AdvanceTo(end);
        CheckTerm();
    }

    private void Send(SimulatedNode node, int commands)
    {
        (ProposalChecker checker, TimeSpan sentAt) = (world.Machine!.Proposals, world.Queue.Now);
        Proposal proposal = checker.OnSending(Encode(commands));
        _inFlight[node.Position]++;
        node.SubmitOperation(new HostOperation(proposal.Command, RequestTimeout, (outcome, reply) =>
        {
            _inFlight[node.Position]--;
            proposal.IsRejected = outcome == OperationOutcome.Overloaded && _mayBeOverloaded;
            TimeSpan took = world.Queue.Now - sentAt;
            if (!(outcome == OperationOutcome.Applied || proposal.IsRejected) || took > RequestTimeout)
                throw new ViolationException($"SLOW an operation of {commands} commands at {node.Id} has the outcome {outcome} after {took.TotalSeconds:F3} s");
            if (proposal.IsRejected) return;
            _applied[node.Position]++;
            checker.OnAcknowledged($"a caller at {node.Id}", proposal, reply);
        }));
    }

    private void MeasureBacklog(Node leader)
    {
        if (leader.Raft.Log.LastIndex == _countedThrough) return;
        _countedThrough = leader.Raft.Log.LastIndex;
        (long operations, int bytes) = (0, SessionEnvelope.HeaderSize + Encode(_traffic.BatchSize).Length);
        for (long index = leader.AppliedIndex + 1; index <= _countedThrough; index++)
        {
            if (leader.Raft.Log[index].Payload.Length == bytes) operations++;
        }

        _largestBacklog = Math.Max(_largestBacklog, operations * _traffic.BatchSize);
    }

    private void CheckBacklog(int limit)
    {
        world.Contents.RecordMax(Quantity.CommandBacklog, _largestBacklog);
        if (_largestBacklog > limit) throw new ViolationException($"SLOW the leader had a backlog of {_largestBacklog} commands, and the limit is {limit}");
    }

    private void CheckTerm()
    {
        if (world.HighestTerm() != _term)
            throw new ViolationException($"SLOW slow commands have caused an election: term {_term} has become {world.HighestTerm()}");
    }
}
