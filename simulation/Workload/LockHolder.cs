using System.Text;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Network;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Workload;

/// <summary>The settings of a <see cref="LockHolder"/>.</summary>
/// <param name="Nodes">The positions of the nodes that the holder knows. It dials the first one first.</param>
/// <param name="Router">The options of the holder's router.</param>
/// <param name="TimeToLive">The time to live of the holder's leases.</param>
/// <param name="HoldTimeMax">
/// The longest time for which the holder keeps the lock. It releases the lock at a random time up to this limit, or never if this is null.
/// </param>
internal sealed record HolderPlan(int[] Nodes, ClientRouterOptions Router, TimeSpan TimeToLive, TimeSpan? HoldTimeMax);

/// <summary>
/// A process that repeatedly acquires one lock, using the real client's router, lease renewal and poller. It believes that it holds the lock from the response
/// that grants it, until its lease is reported lost or its poller reports that the key is gone or cannot be confirmed.
/// </summary>
internal sealed class LockHolder : IClientPort, IWireUser
{
    public const string Prefix = "held/";

    private readonly SimulatedWorld _world;
    private readonly HolderPlan _plan;
    private readonly int _index;
    private readonly ClientRouter _router;
    private readonly Dictionary<long, SimulatedWire> _wires = [];
    private readonly Dictionary<ulong, (byte[] Command, Action<StoreReply?> OnEnd)> _pendingCommands = [];
    private readonly Dictionary<ulong, (string Key, KeyPoller Poller, TimeSpan SentAt)> _reads = [];

    /// <summary>The handlers of outcomes that arrived during a call into the router.</summary>
    private readonly Queue<Action> _ended = new();

    /// <summary>The holder's leases. The last one is in use unless it is lost, and the others still have to be revoked.</summary>
    private readonly List<Lease> _leases = [];

    /// <summary>The poller of <see cref="HeldKey"/>, in runs in which locks are broken.</summary>
    private KeyPoller? _poller;

    private DeterministicRandom _random;
    private (TimeSpan At, Action Do)? _next;
    private TimeSpan _wakeAt = TimeSpan.MaxValue;
    private int? _firstEndpoint;
    private ulong _lastId;
    private bool _isDone;
    private bool _isStopped;

    public LockHolder(SimulatedWorld world, HolderPlan plan, int index, DeterministicRandom random)
    {
        (_world, _plan, _index, _random) = (world, plan, index, random);
        _router = new ClientRouter(plan.Nodes.Length, plan.Router, this, new DeterministicRandom(_random.NextUInt64()));
        Later(Grant);
    }

    /// <summary>The lock's key, while the holder believes that it holds the lock.</summary>
    public string? HeldKey { get; private set; }

    /// <summary>The node that the holder is currently using.</summary>
    public NodeId Node => _router.Node;

    /// <summary>Whether the holder has no lease and no request in progress.</summary>
    public bool IsIdle => _leases.Count + _pendingCommands.Count == 0;

    private TimeSpan Now => _world.Queue.Now;

    private string Name => $"holder {_index}";

    public void OnWake()
    {
        if (Now >= _wakeAt) _wakeAt = TimeSpan.MaxValue;
        _router.Tick(Now);
        Step();
    }

    /// <summary>Ends the process, and leaves its leases to expire.</summary>
    public void Stop()
    {
        ForgetLock();
        _isStopped = true;
        _router.Stop(Now);
    }

    /// <summary>Releases the lock, and stops trying to acquire it.</summary>
    public void Release()
    {
        _isDone = true;
        Step();
    }

    /// <summary>
    /// Simulates a watch on a node that accepts it. The holder learns of its key's deletion when the node that it is using has applied the deletion.
    /// </summary>
    public void OnWatched(SimulatedNode node)
    {
        if (_poller is not { IsGone: false } poller || node.Id != Node || node.View().TryGet(Encoding.UTF8.GetBytes(HeldKey!), out _)) return;
        poller.OnDeleted(node.View().AppliedIndex);
        if (poller.IsGone) WakeAt(Now);
    }

    public void OnConnected(SimulatedWire wire, NodeId node)
    {
        _router.OnConnected(wire.Connection, node, Now);
        Step();
    }

    public void OnClosed(SimulatedWire wire)
    {
        _wires.Remove(wire.Connection);
        _router.OnClosed(wire.Connection, Now);
        Step();
    }

    public void OnResponse(Request request, SimulatedWire wire, NodeResponse response)
    {
        // A node reports its lineage along with its responses.
        if ((request.Kind, response.Status) is (RequestKind.Command, CommandStatus.Applied) && _world.Nodes[wire.Endpoint].Node is { Raft: var raft })
            _leases.ForEach(lease => lease.Scheduler.OnHistory(raft.History));
        if (request.Kind == RequestKind.Command) _router.OnResult(wire.Connection, request.Attempt, response.Status, response.Leader, response.Reply, Now);
        else if (_router.OnReadResult(wire.Connection, request.Attempt, response.ReadStatus, Now)) OnRead(request.Attempt, response);
        Step();
    }

    void IClientPort.Dial(long connection, int endpoint)
    {
        _firstEndpoint ??= endpoint;
        int node = _plan.Nodes[(endpoint - _firstEndpoint.Value + _plan.Nodes.Length) % _plan.Nodes.Length];

        // The holder runs on a client's machine, and shares that client's links.
        _wires.Add(connection, _world.Wires.Dial(this, _index % _world.Clients.Length, connection, node));
    }

    void IClientPort.HangUp(long connection)
    {
        if (_wires.Remove(connection, out SimulatedWire? wire)) SimulatedWires.HangUp(wire);
    }

    bool IClientPort.TrySend(long connection, ulong attempt, EntryKind kind, ReadOnlyMemory<byte> payload) =>
        TrySend(connection, client => new Request(client, RequestKind.Command) { Attempt = attempt, EntryKind = kind, Payload = payload });

    bool IClientPort.TrySendRead(long connection, ulong read) =>
        TrySend(
            connection, client => new Request(client, RequestKind.Read) { Attempt = read, Consistency = ReadConsistency.Linearizable, Key = _reads[read].Key });

    void IClientPort.FailRead(ulong read, ReadStatus status) => _reads.Remove(read);

    void IClientPort.Complete(ulong operation, OperationOutcome outcome, ReadOnlySpan<byte> reply)
    {
        (byte[] command, Action<StoreReply?> onEnd) = _pendingCommands[operation];
        _pendingCommands.Remove(operation);
        StoreReply? read = outcome == OperationOutcome.Applied ? StoreReply.TryRead(reply.ToArray()) : null;
        if (read is not null) CommandOutcomeChecker.CheckReply(_world.Commands.OnApplied(Name, command, read.Index), Name, reply, read.Index);
        _ended.Enqueue(() => onEnd(read));
    }

    private bool TrySend(long connection, Func<int, Request> requestOf)
    {
        if (!_wires.TryGetValue(connection, out SimulatedWire? wire)) return false;
        _world.Wires.Send(wire, _world.Register(requestOf(wire.Client) with { Wire = wire.Number }));
        return true;
    }

    /// <summary>Submits a command. The callback receives null unless the store has replied.</summary>
    private void Ask(StoreCommand command, Action<StoreReply?> onEnd)
    {
        CommandBuffer buffer = _world.States.Access.IsEnabled ? CallerMark.Trusted.PrependTo(command.Encode().Span) : command.Encode();
        _pendingCommands.Add(++_lastId, (buffer.Span.ToArray(), onEnd));
        _router.Submit(_lastId, buffer, Now + _plan.TimeToLive, Now);
    }

    private void Later(Action next, TimeSpan? pauseMax = null) => _next = (Now + _random.Between(TimeSpan.Zero, pauseMax ?? _plan.TimeToLive / 4), next);

    private void Grant()
    {
        if (_isDone) return;
        TimeSpan sentAt = Now;
        Ask(new StoreCommand.Grant(0, (long)_plan.TimeToLive.TotalMilliseconds), reply =>
        {
            if (reply is not { Status: StoreStatus.Ok })
            {
                Later(Grant);
                return;
            }

            _leases.Add(new Lease(reply.Detail, new LeaseRenewalScheduler(_plan.TimeToLive, sentAt, default, Now)));
            TryLock(_leases[^1]);
        });
    }

    private void TryLock(Lease lease)
    {
        string key = $"{Prefix}{lease.Id:x}";

        // The value makes each attempt unique. Two attempts would otherwise look like one that was applied twice.
        Txn take = Txn.If(Txn.CreateRevision(KeyRange.Prefix(Prefix)).Is(0)).Then(Txn.Put(key, $"{_index}.{_lastId}", new() { Lease = lease.Id }));
        Ask(new StoreCommand.Transact(take), reply =>
        {
            if (lease.Scheduler.IsLost) return;
            if (reply is not { Status: StoreStatus.Ok })
            {
                lease.Scheduler.Release(Now);
            }
            else if (!reply.Succeeded)
            {
                if (_world.Holders.BrokenLocks > 0 && _random.Chance(_world.Holders.BrokenLocks)) BreakLock();
                Later(() => TryLock(lease));
            }
            else
            {
                _world.Holders.Checker.OnLockAcquired(Name, HeldKey = key, _plan.TimeToLive, fencing: reply.Index, lease.Id);
                if (_world.Holders.BrokenLocks > 0) _poller = new KeyPoller(_plan.TimeToLive, KeyPoller.AnyCreateRevision, seenAt: reply.Index, Now);
                if (_plan.HoldTimeMax is { } held) Later(() => lease.Scheduler.Release(Now), held);
            }
        });
    }

    /// <summary>Deletes the lock's keys, as an operator might. The transaction's condition only makes each such command unique.</summary>
    private void BreakLock() =>
        Ask(new StoreCommand.Transact(Txn.If(Txn.Absent($"break {_index}.{_lastId}")).Then(Txn.Delete(KeyRange.Prefix(Prefix)))), static _ => { });

    private void Poll()
    {
        if (_poller is not { } poller) return;
        PollStep step = poller.Tick(Now);
        if (poller.IsGone || step == PollStep.GiveUp)
        {
            _leases[^1].Scheduler.Release(Now);
        }
        else if (step == PollStep.Read)
        {
            _reads.Add(++_lastId, (HeldKey!, poller, Now));
            _router.Read(_lastId, ReadConsistency.Linearizable, Now + _plan.TimeToLive, Now);
        }
    }

    /// <summary>Passes the result of a read to the poller. A key is named after its lease and is put only once, so any create revision will do.</summary>
    private void OnRead(ulong id, NodeResponse response)
    {
        if (!_reads.Remove(id, out (string Key, KeyPoller Poller, TimeSpan SentAt) read) || read.Poller != _poller || read.Poller.IsGone) return;
        read.Poller.OnRead(read.SentAt, response.View.AppliedIndex, createRevision: response.Value is null ? 0 : 1);
        if (read.Poller.IsGone) _world.Contents.Add(Quantity.PolledDeletions);
    }

    private void ForgetLock()
    {
        if (HeldKey is not null) _world.Holders.Checker.OnLockEnded(Name);
        (HeldKey, _poller) = (null, null);
    }

    private void Step()
    {
        if (_isStopped) return;
        do
        {
            Poll();

            // Process the leases first, so that a response does not grant a lock whose lease is already lost.
            foreach (Lease lease in _leases.ToArray()) MaintainLease(lease);
        }
        while (TryAct());

        WakeAt(
            _leases.Select(lease => lease.Scheduler.NextDeadline).Concat([_next?.At, _router.NextDeadline, _poller?.NextDeadline]).Min() ?? TimeSpan.MaxValue);
    }

    private void WakeAt(TimeSpan next)
    {
        if (next < Now) next = Now;
        if (next == TimeSpan.MaxValue || (next >= _wakeAt && _wakeAt > Now)) return;
        _wakeAt = next;
        _world.Queue.At(next, new SimulationEvent(EventKind.HolderWakes, Number: _index));
    }

    private bool TryAct()
    {
        if (!_ended.TryDequeue(out Action? action))
        {
            if (_next is not { } next || next.At > Now) return false;
            (action, _next) = (next.Do, null);
        }

        action();
        return true;
    }

    private void MaintainLease(Lease lease)
    {
        (LeaseRenewalScheduler scheduler, TimeSpan sentAt) = (lease.Scheduler, Now);
        if (_isDone) scheduler.Release(Now);
        LeaseSteps steps = scheduler.Tick(Now);
        if (steps.HasFlag(LeaseSteps.Lose))
        {
            ForgetLock();
            scheduler.Release(Now);
            Later(Grant);
        }

        if (steps.HasFlag(LeaseSteps.LeaveNode)) _router.LeaveIfSilent(scheduler.RenewalTimeout, Now);
        if (steps.HasFlag(LeaseSteps.Renew)) Ask(new StoreCommand.Renew([lease.Id]), OnRenewal);
        if (steps.HasFlag(LeaseSteps.Revoke)) Ask(new StoreCommand.Revoke(lease.Id), OnRevocation);

        void OnRenewal(StoreReply? reply)
        {
            if (reply is not { Status: StoreStatus.Ok }) scheduler.OnRenewalFailed(sentAt, Now);
            else if (reply.Detail == 0) scheduler.OnGone();
            else scheduler.OnRenewed(sentAt, Now);
        }

        void OnRevocation(StoreReply? reply)
        {
            if (reply is null) scheduler.OnRevocationFailed(Now);
            else _leases.Remove(lease);
        }
    }

    private sealed record Lease(long Id, LeaseRenewalScheduler Scheduler);
}
