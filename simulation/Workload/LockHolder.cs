using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants.Answers;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Network;

namespace DEngine.Simulation.Workload;

/// <summary>What a <see cref="LockHolder"/> is like.</summary>
/// <param name="Nodes">Those that it knows, by position. It dials the first one first.</param>
/// <param name="Router">Of its connections.</param>
/// <param name="TimeToLive">Of its leases.</param>
/// <param name="HoldTimeMax">It releases the lock at a random time up to this; null: never.</param>
internal sealed record HolderPlan(int[] Nodes, ClientRouterOptions Router, TimeSpan TimeToLive, TimeSpan? HoldTimeMax);

/// <summary>
/// A process that takes one lock again and again, with the router and the lease keeper of the real client. It believes in the lock from the answer that gives it
/// until its keeper says that the lease is lost.
/// </summary>
internal sealed class LockHolder : IClientPort, IWireUser
{
    public const string Prefix = "held/";

    private readonly SimulatedWorld _world;
    private readonly HolderPlan _plan;
    private readonly int _index;
    private readonly ClientRouter _router;
    private readonly Dictionary<long, SimulatedWire> _wires = [];
    private readonly Dictionary<ulong, (byte[] Command, Action<StoreReply?> OnEnd)> _asked = [];

    /// <summary>Outcomes that came in the middle of a call of the router.</summary>
    private readonly Queue<Action> _ended = new();

    /// <summary>The last one is in use unless it is lost; the others are owed their revocation.</summary>
    private readonly List<Lease> _leases = [];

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

    /// <summary>The lock's key, while it believes in it.</summary>
    public string? HeldKey { get; private set; }

    /// <summary>The node that it works with.</summary>
    public NodeId Node => _router.Node;

    /// <summary>It has no lease, and no request is under way.</summary>
    public bool IsIdle => _leases.Count + _asked.Count == 0;

    private TimeSpan Now => _world.Queue.Now;

    private string Name => $"holder {_index}";

    public void OnWake()
    {
        if (Now >= _wakeAt) _wakeAt = TimeSpan.MaxValue;
        _router.Tick(Now);
        Step();
    }

    /// <summary>The process ends, and its leases are left to expire.</summary>
    public void Stop()
    {
        Disbelieve();
        _isStopped = true;
        _router.Stop(Now);
    }

    /// <summary>Gives up the lock, and asks for it no more.</summary>
    public void Release()
    {
        _isDone = true;
        Step();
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

    public void OnAnswer(Request request, SimulatedWire wire, Answer answer)
    {
        _router.OnResult(wire.Connection, request.Attempt, answer.Status, answer.Leader, answer.Reply, Now);
        Step();
    }

    void IClientPort.Dial(long connection, int endpoint)
    {
        _firstEndpoint ??= endpoint;
        int node = _plan.Nodes[(endpoint - _firstEndpoint.Value + _plan.Nodes.Length) % _plan.Nodes.Length];

        // It runs on the machine of a client, and shares that one's links.
        _wires.Add(connection, _world.Wires.Dial(this, _index % _world.Clients.Length, connection, node));
    }

    void IClientPort.HangUp(long connection)
    {
        if (_wires.Remove(connection, out SimulatedWire? wire)) SimulatedWires.HangUp(wire);
    }

    bool IClientPort.TrySend(long connection, ulong attempt, EntryKind kind, ReadOnlyMemory<byte> payload)
    {
        if (!_wires.TryGetValue(connection, out SimulatedWire? wire)) return false;
        _world.Wires.Send(wire, _world.Register(new Request(wire.Client, RequestKind.Command) { Attempt = attempt, EntryKind = kind, Payload = payload, Wire = wire.Number }));
        return true;
    }

    bool IClientPort.TrySendRead(long connection, ulong read) => throw new InvalidOperationException("A holder does not read.");

    void IClientPort.FailRead(ulong read, ReadStatus status) => throw new InvalidOperationException("A holder does not read.");

    void IClientPort.Complete(ulong operation, OperationOutcome outcome, ReadOnlySpan<byte> reply)
    {
        (byte[] command, Action<StoreReply?> onEnd) = _asked[operation];
        _asked.Remove(operation);
        StoreReply? read = outcome == OperationOutcome.Applied ? StoreReply.TryRead(reply.ToArray()) : null;
        if (read is not null) CommandBooks.JudgeReply(_world.Commands.OnApplied(Name, command, read.Index), Name, reply, read.Index);
        _ended.Enqueue(() => onEnd(read));
    }

    /// <summary>The outcome is null unless the store has replied.</summary>
    private void Ask(StoreCommand command, Action<StoreReply?> onEnd)
    {
        CommandBuffer buffer = _world.States.Access.IsEnabled ? CallerMark.Trusted.Before(command.Encode().Span) : command.Encode();
        _asked.Add(++_lastId, (buffer.Span.ToArray(), onEnd));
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

            _leases.Add(new Lease(reply.Detail, new LeaseKeeper(_plan.TimeToLive, sentAt, default, Now)));
            TryLock(_leases[^1]);
        });
    }

    private void TryLock(Lease lease)
    {
        string key = $"{Prefix}{lease.Id:x}";

        // The value tells two tries apart, which would else look like one that was applied twice.
        Txn take = Txn.If(Txn.CreateRevision(KeyRange.Prefix(Prefix)).Is(0)).Then(Txn.Put(key, $"{_index}.{_lastId}", new() { Lease = lease.Id }));
        Ask(new StoreCommand.Transact(take), reply =>
        {
            if (lease.Keeper.IsLost) return;
            if (reply is not { Status: StoreStatus.Ok })
            {
                lease.Keeper.Release(Now);
            }
            else if (!reply.Succeeded)
            {
                Later(() => TryLock(lease));
            }
            else
            {
                _world.Holders.Checker.OnBelieves(Name, HeldKey = key, _plan.TimeToLive, fencing: reply.Index);
                if (_plan.HoldTimeMax is { } held) Later(() => lease.Keeper.Release(Now), held);
            }
        });
    }

    private void Disbelieve()
    {
        if (HeldKey is not null) _world.Holders.Checker.OnDisbelieves(Name);
        HeldKey = null;
    }

    private void Step()
    {
        if (_isStopped) return;
        do
        {
            // The keepers come first: an answer gives no lock whose lease is lost by now.
            foreach (Lease lease in _leases.ToArray()) Keep(lease);
        }
        while (TryAct());

        TimeSpan next = _leases.Select(lease => lease.Keeper.NextDeadline).Append(_next?.At).Append(_router.NextDeadline).Min() ?? TimeSpan.MaxValue;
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

    private void Keep(Lease lease)
    {
        (LeaseKeeper keeper, TimeSpan sentAt) = (lease.Keeper, Now);
        if (_isDone) keeper.Release(Now);
        LeaseSteps steps = keeper.Tick(Now);
        if (steps.HasFlag(LeaseSteps.Lose))
        {
            Disbelieve();
            keeper.Release(Now);
            Later(Grant);
        }

        if (steps.HasFlag(LeaseSteps.LeaveNode)) _router.LeaveIfSilent(keeper.Patience, Now);
        if (steps.HasFlag(LeaseSteps.Renew)) Ask(new StoreCommand.Renew([lease.Id]), OnRenewal);
        if (steps.HasFlag(LeaseSteps.Revoke)) Ask(new StoreCommand.Revoke(lease.Id), OnRevocation);

        void OnRenewal(StoreReply? reply)
        {
            if (reply is not { Status: StoreStatus.Ok }) keeper.OnRenewalFailed(sentAt, Now);
            else if (reply.Detail == 0) keeper.OnGone();
            else keeper.OnRenewed(sentAt, Now);
        }

        void OnRevocation(StoreReply? reply)
        {
            if (reply is null) keeper.OnRevocationFailed(Now);
            else _leases.Remove(lease);
        }
    }

    private sealed record Lease(long Id, LeaseKeeper Keeper);
}
