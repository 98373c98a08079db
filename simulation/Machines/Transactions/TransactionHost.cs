using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Locks;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Machines.Transactions;

/// <summary>A transaction or a waiting write of a <see cref="TransactionCaller"/>.</summary>
internal sealed class RowWork(bool isTransaction, RowScript script, Action<RowWork> started, Action<RowWork> ended) : LockUser(isTransaction)
{
    public RowScript Script => script;

    public Action<RowWork> Started => started;

    public Action<RowWork> Ended => ended;
}

/// <summary>
/// Connects the production <see cref="LockCoordinator"/> of one process to its node, its replica and its callers. Entries go through the node's own session,
/// after the delay that a thread may have.
/// </summary>
internal sealed class TransactionHost : ILockPort
{
    private const double LateChance = 0.02, RepeatChance = 0.03;
    private const int TicksPerLease = 16;

    private readonly SimulatedWorld _world;
    private readonly RowDatabase _database;
    private readonly int _incarnation;
    private DeterministicRandom _random;
    private bool _isTickScheduled;

    public TransactionHost(SimulatedWorld world, RunPlan plan, SimulatedNode node, RowDatabase database, DeterministicRandom random)
    {
        (_world, _database, _incarnation, _random, Node) = (world, database, node.IncarnationNumber, random, node);
        Owner = new LockOwner(node.Id, _random.NextUInt64());
        Coordinator = new LockCoordinator(Owner, Options, this);
        Callers = [.. Enumerable.Range(0, plan.Application.DatabaseCallers).Select(_ => new TransactionCaller(world, plan, this, new(_random.NextUInt64())))];
        foreach (TransactionCaller caller in Callers) caller.Think();
    }

    public SimulatedNode Node { get; }

    public LockOwner Owner { get; }

    public LockCoordinator Coordinator { get; }

    public IReadOnlyList<TransactionCaller> Callers { get; }

    public bool IsAlive => Node.IncarnationNumber == _incarnation && !IsStopped;

    public bool IsStopped { get; private set; }

    /// <summary>Whether the lock accepts requests. It needs feature level 0.9, and a database that has had a command.</summary>
    public bool HasLock => Coordinator.View.Level >= FeatureLevel.Seventh && Replica.Record.IsUsed;

    public Replica Replica => Node.OwnReplica!;

    /// <summary>The replica's published state, plus the changes of the transactions that are committing.</summary>
    public CustomState Trial => _database.Published with
    {
        Sum = RowDatabase.Execute(_database.Published.Sum, Coordinator.Committing.SelectMany(user => ((RowWork)user).Script.Statements)),
    };

    private TransactionWorkload Workload => _world.Transactions!;

    private LockOptions Options => Workload.Options;

    public void After(TimeSpan delay, Action action) => Workload.After(Node, delay, () =>
    {
        if (Node.IsStopping) Stop();
        action();
        ScheduleTick();
    });

    /// <summary>Ends the application without releasing the lock. The node keeps running.</summary>
    public void Stop()
    {
        if (!IsStopped) Coordinator.Stop();
        IsStopped = true;
    }

    public void OnPublished(LockRequest? commit, int kept) => Coordinator.OnPublished(commit, kept, Node.Now);

    public void OnView(LockView view)
    {
        if (!view.IsRunning) Workload.Disturbances++;
        Coordinator.OnView(view, Node.Now);
        ScheduleTick();
    }

    /// <summary>Proposes a command to the database.</summary>
    public void Propose(byte[] command, Action<OperationOutcome, byte[]> onResult)
    {
        Proposal proposal = _world.Machine!.Proposals.OnSending([.. Replica.Prefix, .. command]);
        Submit(proposal.Command, (outcome, reply) =>
        {
            if (outcome == OperationOutcome.Applied) _ = _world.Machine.Proposals.OnAcknowledged($"a caller on {Node.Id}", proposal, reply);
            else proposal.IsRejected = outcome != OperationOutcome.Unknown;
            onResult(outcome, reply);
        });
    }

    void ILockPort.Send(LockRequest request, IReadOnlyList<LockUser> transactions)
    {
        if (transactions.Count > 1) _world.Contents.Add(Quantity.SharedCommits);
        if (request.Action == LockAction.Expire) _world.Contents.Add(Quantity.LockExpirations);
        byte[]? commit = request.IsCommit ? RowScript.CommitOf(request, transactions.Select(user => ((RowWork)user).Script)) : null;
        Send((outcome, _) =>
        {
            if (outcome != OperationOutcome.Applied)
                Coordinator.OnSendFailed(request, new InvalidOperationException($"{outcome}"), mayBeApplied: outcome == OperationOutcome.Unknown, Node.Now);

            // The lock promises that a repeated request does no harm.
            else if (!_world.IsSettled && _random.Chance(RepeatChance)) Send(static (_, _) => { });
        });

        void Send(Action<OperationOutcome, byte[]> onResult)
        {
            if (commit is not null) Propose(commit, onResult);
            else Submit(new MachineControl.UseLock(MachineDefinition.Name, request).ToBytes(), onResult);
        }
    }

    void ILockPort.OnStarted(LockUser user) => After(TimeSpan.Zero, () => ((RowWork)user).Started((RowWork)user));

    void ILockPort.OnEnded(LockUser user) => After(TimeSpan.Zero, () => ((RowWork)user).Ended((RowWork)user));

    private void Submit(ReadOnlyMemory<byte> command, Action<OperationOutcome, byte[]> onResult)
    {
        TimeSpan sentAt = _world.Queue.Now;
        TimeSpan delayMax = !_world.IsSettled && _random.Chance(LateChance) ? Options.Lease * 3 : Options.Lease / 256;
        After(_random.Between(TimeSpan.Zero, delayMax), () => Node.SubmitOperation(new HostOperation(command, Options.Lease * 4, (outcome, reply) =>
        {
            if (outcome != OperationOutcome.Applied || _world.Queue.Now - sentAt > Options.Lease / 4) Workload.Disturbances++;
            After(TimeSpan.Zero, () => onResult(outcome, reply));
        })));
    }

    private void ScheduleTick()
    {
        if (_isTickScheduled || !Coordinator.NeedsTicks) return;
        _isTickScheduled = true;
        After(Options.Lease / TicksPerLease, () =>
        {
            _isTickScheduled = false;
            if (Node.Health.IsDiskFull) Workload.Disturbances++;
            Coordinator.Tick(Node.Now);
        });
    }
}
