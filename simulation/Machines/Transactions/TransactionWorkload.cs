using DEngine.Core.StateMachine.Locks;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Machines.Transactions;

/// <summary>
/// The applications that run transactions on the <see cref="RowDatabase"/>, one in each node's process. Their actions follow from the seed and from the faults
/// that affect them, so they need no recording.
/// </summary>
internal sealed class TransactionWorkload
{
    /// <summary>The pauses between a caller's operations grow by their initial length with this many operations, which keeps long runs cheap.</summary>
    private const double OperationsPerSlowdown = 100;

    private readonly SimulatedWorld _world;
    private readonly RunPlan _plan;
    private readonly TransactionHost?[] _hosts;
    private readonly Dictionary<long, Action> _actions = [];
    private readonly TimeSpan _thinkTimeMax;
    private long _lastAction, _lastHost;
    private uint _lastId;

    private TransactionWorkload(SimulatedWorld world, RunPlan plan)
    {
        (_world, _plan, _hosts) = (world, plan, new TransactionHost?[plan.NodeCount]);
        Outcomes = new TransactionOutcomeChecker(() => world.Branches.HasForked ? null : world.Machine!.Committed, world.Machine?.LateResults);

        // A lease must cover several commits on healthy disks and links. Otherwise, no transaction could complete while another process watches.
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Transactions);
        TimeSpan commitTime = (4 * (plan.Network.DelayMax + plan.Disk.LatencyMax)) + plan.Node.Raft.HeartbeatInterval;
        TimeSpan lease = new[] { plan.Node.Raft.ElectionTimeoutMin * (0.5 + (2 * random.NextDouble())), commitTime * 4 }.Max();
        Options = new LockOptions(EntryBytesMax: random.Chance(0.3) ? TransactionCaller.StatementsMax + 1 : 1000)
        {
            Lease = lease,
            TurnTime = ShareOfLease(),
            Linger = ShareOfLease(),
            GatherTime = ShareOfLease() / 8,
            IdleLimit = lease * (0.5 + (2 * random.NextDouble())),
            CommitTimeout = lease * (0.5 + (8 * random.NextDouble())),
        };
        _thinkTimeMax = lease * (1 << (int)random.Next(5)) / 16;

        TimeSpan ShareOfLease() => random.Chance(0.15) ? TimeSpan.Zero : lease / (1 << (int)random.Next(7));
    }

    public LockOptions Options { get; }

    public TransactionOutcomeChecker Outcomes { get; }

    public TimeSpan ThinkTimeMax => _thinkTimeMax * (1 + (_lastId / OperationsPerSlowdown));

    /// <summary>How often the cluster has failed a process: an entry was rejected or slow, a disk was full, or a replica stopped serving.</summary>
    public int Disturbances { get; set; }

    /// <summary>The applications of the processes that are running.</summary>
    public IEnumerable<TransactionHost> Hosts => _hosts.OfType<TransactionHost>().Where(host => host.IsAlive);

    /// <summary>Returns the workload of a run, or null if it has none.</summary>
    public static TransactionWorkload? Of(SimulatedWorld world, RunPlan plan) =>
        plan.Application.DatabaseCallers > 0 && (plan.Machine == RowDatabase.Plain || plan.Machine == RowDatabase.Faults) ? new(world, plan) : null;

    public uint NextId() => ++_lastId;

    /// <summary>Starts a new application on a running node.</summary>
    public void Start(SimulatedNode node)
    {
        if (node.IsWitness || node.HasForeignDirectory || CustomMachine.In(node.OwnReplica?.Code?.Machine) is not RowDatabase database) return;
        DeterministicRandom random = new RandomStreams(_plan.Seed).Of(Concern.Transactions, 1 + node.Position, ++_lastHost);
        TransactionHost host = _hosts[node.Position] = database.Host = new TransactionHost(_world, _plan, node, database, random);
        if (database.View is { } view) host.OnView(view);
        node.DatabaseThread?.Reader.Think();
    }

    /// <summary>Schedules an action in a node's process. It waits while the process is paused, and is dropped when the process ends.</summary>
    public void After(SimulatedNode node, TimeSpan delay, Action action)
    {
        _actions.Add(++_lastAction, action);
        _world.Queue.After(delay, new SimulationEvent(EventKind.ApplicationWakes, node.Position, node.IncarnationNumber, Number: _lastAction));
    }

    public void OnWake(long number)
    {
        _actions.Remove(number, out Action? action);
        action!();
    }
}
