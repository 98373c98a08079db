using DEngine.Core.Service;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Model;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Workload;

/// <summary>
/// Generates one client's transactions, queries, and watch, lease and lock operations, and checks their results. Its commands reach a node in the same
/// way as the client's plain writes, and its queries in the same way as its scans.
/// </summary>
internal sealed class StoreClient(SimulatedWorld world, RunPlan plan, int client)
{
    private const string LockPrefix = "lock/";

    private readonly string _clientName = $"client {client}";
    private readonly RequestModel? _limits = InputPlan.LimitsOf(plan.Workload);
    private readonly RequestLimits? _nodeLimits = InputPlan.NodeLimitsOf(plan.Workload);
    private (long Index, long Revision, long CompactRevision) _known;
    private (CommittedStates? Branch, long Revision) _acknowledged;
    private StoreCommand? _sent;
    private long _lease;
    private long _lockLease;
    private bool _holdsLock;
    private WatchChecker? _watch;
    private CommittedStates? _watched;

    /// <returns>The command, which is empty for a read-only operation.</returns>
    public byte[] Begin(ClientOperation operation)
    {
        OperationStep step = operation.Step;
        StoreRequestGenerator generator = GeneratorFor(step);
        _sent = step.Store switch
        {
            StoreAction.Txn => generator.Transaction($"name {client}-{step.Number}"),
            StoreAction.Lease => generator.LeaseCommand(),
            StoreAction.Lock => LockCommand(generator, step),
            StoreAction.Compact => new StoreCommand.Compact(generator.Revision()),
            StoreAction.CompactAll => new StoreCommand.Compact(Math.Max(1, world.States.At(world.States.LastIndex).Store.Revision)),
            _ => null,
        };
        byte[] command = _sent is null ? [] : _sent.Encode().Fill(0, 0, 0)[SessionEnvelope.HeaderSize..].ToArray();
        if (_limits is null || _sent is not StoreCommand.Transact { Transaction: var transaction }) return command;
        operation.IsInvalid = !_limits.Allows(transaction);
        RequestLimitsChecker.OnCounted(transaction, TxnCodec.FirstKeyIn(command.AsSpan(1)));
        return command;
    }

    /// <summary>Updates the client's state from a reply that has already been checked against the model.</summary>
    public void OnApplied(ClientOperation operation, CommittedStates branch, StoreReply reply)
    {
        ModelState state = branch.At(reply.Index).Store;
        _known = (reply.Index, reply.StoreRevision, state.CompactRevision);
        _acknowledged = (branch, reply.StoreRevision);
        if (reply.Status == StoreStatus.Ok && _sent is not null && _limits is null) RequestLimitsChecker.OnAccepted(_clientName, _sent);
        foreach (ModelLease renewed in state.Leases.Values.Where(lease => lease.Renewed == reply.Index))
            world.KeyLeases.OnRenewed(renewed, operation.StartedAt);
        bool isLock = operation.Step.Store == StoreAction.Lock;
        ref long own = ref isLock ? ref _lockLease : ref _lease;
        if (_sent is StoreCommand.Grant && reply.Status == StoreStatus.Ok) own = reply.Detail;
        if (reply.Status == StoreStatus.LeaseNotFound || (_sent is StoreCommand.Renew && reply.Detail == 0)) own = 0;
        if (reply.Status == StoreStatus.QuotaExceeded) world.Contents.Add(Quantity.QuotaRefusals);
        if (_sent is not StoreCommand.Transact transact || reply.Status != StoreStatus.Ok) return;
        world.Contents.Add(Quantity.Transactions);
        SimulatedNode[] readers = Array.FindAll(world.Nodes.ToArray(), node =>
            node is { Node: not null, IsWitness: false, HasDiverged: false, HasForeignDirectory: false }
                && node.Root.AppliedIndex >= reply.Index && node.Branch == branch);
        if (readers.Length == 0) return;
        TxnResult? result = CheckerOf(branch).ReadResult(readers[operation.Step.Number % readers.Length].Root, transact.Transaction, reply);
        if (!isLock || result?.Responses[^1].Entry is not { } owner || owner.Lease != _lockLease) return;
        _holdsLock = true;
        world.KeyLeases.OnLocked(client, state.Leases[_lockLease], owner.CreateRevision);
    }

    /// <summary>
    /// Runs a query or watch against a state that a node has published. The state is read only now, as by a slow thread, while the node has moved on.
    /// </summary>
    public void OnShown(OperationStep step, NodeResponse response)
    {
        (CommittedStates branch, PublishedRoot root) = (response.Branch!, response.Root!);
        _known = (root.AppliedIndex, root.StoreRevision, root.Header.CompactRevision);
        StoreRequestGenerator generator = GeneratorFor(step);
        if (step.Store == StoreAction.Query)
        {
            Ask(generator.Query(), response);
            Ask(generator.RareQuery(), response);
            if (_acknowledged.Branch == branch && !world.Branches.HasForked)
                CheckerOf(branch).AskAtAcknowledged(root, _acknowledged.Revision, step.Consistency);
            return;
        }

        if (_watch is null || _watched != branch || generator.Chance(0.15)) (_watch, _watched) = (new WatchChecker(_clientName, generator.Watch()), branch);
        int before = _watch.Events;
        if (generator.Chance(0.5)) _watch.Resume();
        if (generator.Chance(0.3)) _watch.AskForProgress(branch, root);
        bool goesOn = _watch.Read(branch, root);
        if (goesOn && generator.Chance(0.5)) _watch.AskForProgress(branch, root);
        if (_watch.Events > before) world.Contents.Add(Quantity.WatchDeliveries);
        if (!goesOn) _watch = null;
    }

    /// <summary>Executes a query as a front end does, and checks whether it is valid, its result, and who may receive that.</summary>
    private void Ask(StoreQuery query, NodeResponse shown)
    {
        (CommittedStates branch, PublishedRoot root) = (shown.Branch!, shown.Root!);
        RequestError? error = _nodeLimits?.ErrorOf(query);
        RequestLimitsChecker.OnValidated(error, _limits?.Allows(query) ?? true);
        if (error is not null) return;
        StoreResponse? response = query is StoreQuery.Users or StoreQuery.TimeOf ? null : QueryReader.Execute(root, query);
        if (response is not null) CheckerOf(branch).Check(query, response);
        if (query is StoreQuery.TimeOf time) branch.Times.CheckNode(shown.QueryTimes!, time.Revision);

        // The model has only the newest users and roles.
        if (branch.Access.ChangedAt <= root.AppliedIndex)
            AdmissionChecker.CheckQuery(shown.Access!, branch.Access, branch.At(root.AppliedIndex).Store, query, response);

        // A list in key order continues with its next page, whose count a node takes from the previous page.
        if (query is StoreQuery.Ranges { Queries: [{ Options.OrderBy: RangeOrder.Key } range, ..] }
            && response!.Pages is [{ More: true, Entries: [.., var last] }, ..])
            Ask(new StoreQuery.Ranges([range with { Keys = range.Keys.After(last.Key, range.Options.Descending) }]), shown);
    }

    /// <summary>
    /// Returns the next command of etcd's lock recipe: each client puts a key with its lease under the prefix, and the key that was created first owns the
    /// lock.
    /// </summary>
    private StoreCommand LockCommand(StoreRequestGenerator generator, OperationStep step)
    {
        long lease = _lockLease;
        if (lease != 0 && generator.Chance(_holdsLock ? 0.5 : 0.2)) return new StoreCommand.Renew([lease]);
        string key = $"{LockPrefix}{lease:x}";
        TxnCondition named = Txn.Absent($"name {client}-{step.Number}");
        if (lease != 0 && !_holdsLock)
        {
            TxnOperation owner = Txn.Get(KeyRange.Prefix(LockPrefix), new() { OrderBy = RangeOrder.CreateRevision, Limit = 1 });
            return new StoreCommand.Transact(Txn.If(named, Txn.Absent(key)).Then(Txn.Put(key, "", new() { Lease = lease }), owner).Else(owner));
        }

        // The next attempt uses a new lease, because a release whose outcome is unknown may still be applied.
        (_lockLease, _holdsLock) = (0, false);
        world.KeyLeases.OnUnlocking(client);
        return lease == 0 ? new StoreCommand.Grant(0, generator.TimeToLiveMs())
            : generator.Chance(0.5) ? new StoreCommand.Revoke(lease)
            : new StoreCommand.Transact(Txn.If(named).Then(Txn.Delete(key)));
    }

    private StoreRequestGenerator GeneratorFor(OperationStep step) =>
        new(new RandomStreams(plan.Seed).Of(Concern.StoreRequest, client, step.Number), _known, _lease)
        {
            Limits = _limits,

            // Small disks and memory budgets are sized for short values.
            HasLargeValues = _limits is not null && plan is { Disk.CapacityBytes: long.MaxValue, Node.Memory: null },
        };

    private QueryChecker CheckerOf(CommittedStates branch) =>
        new(branch, _clientName) { CompactedTo = world.Branches.All.Max(states => states.At(states.LastIndex).Store.CompactRevision) };
}
