using DEngine.Core.Nodes;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Json;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Engine;
using DEngine.Engine.Texts;
using DEngine.Network.Access;
using DEngine.Network.Service;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.StateMachines;

/// <summary>
/// Reports the versions and halts of the application's state machines, and executes the admin requests about them. See docs/guides/releases.md. Thread-safe.
/// </summary>
internal sealed class MachineAdmin(StoreService service, LoopCalls loop, HostedMachines machines, MachineReader reader, MigrationWait migrations)
{
    /// <inheritdoc cref="EmbeddedEngine.GetStateMachinesAsync"/>
    public Task<IReadOnlyList<StateMachineStatus>> GetStateMachinesAsync(CancellationToken cancellationToken) =>
        loop.AskAsync<IReadOnlyList<StateMachineStatus>>(
            static (node, _) => new PrintableList<StateMachineStatus>(node.Machines!.Set.Replicas.ToArray().Select(replica => StatusOf(replica, node))),
            cancellationToken);

    public Task<int> RaiseVersionAsync(Administrator? by, string name, CancellationToken cancellationToken) =>
        ExecuteAdminRequestAsync(by, new MachineControl.Raise(name), migrations.NewDeadline(), cancellationToken);

    /// <summary>
    /// Raises the version for an operator, and returns the status that results. If a database's migration to that version has failed before, it is retried.
    /// </summary>
    public async Task<StateMachineStatus> RaiseAndMigrateAsync(Administrator? by, string name, CancellationToken cancellationToken)
    {
        TimeSpan deadline = migrations.NewDeadline();
        await migrations.CatchUpAsync(deadline, cancellationToken).ConfigureAwait(false);
        StateMachineStatus? before = await FindAsync().ConfigureAwait(false);
        if (await loop.AskAsync((node, _) => node.Machines!.Set.Find(name)?.Record.Migrations.SkippedIndex > 0, cancellationToken).ConfigureAwait(false))
            _ = await ExecuteAdminRequestAsync(by, new MachineControl.AllowMigration(name), migrationDeadline: null, cancellationToken).ConfigureAwait(false);
        int version = await ExecuteAdminRequestAsync(by, new MachineControl.Raise(name), deadline, cancellationToken).ConfigureAwait(false);
        if (before?.MigrationProblem is not null && before.Version == version)
        {
            var form = new ReplyForm<bool>(static _ => true) { Machine = name };
            CommandBuffer migrate = CommandBuffer.Copy([.. MachineName.ToPrefix(name), .. DatabaseCommand.Migrate]);
            _ = await migrations.ExecuteAsync(RequestContext.Internal, migrate, form, deadline, cancellationToken).ConfigureAwait(false);
        }

        StateMachineStatus after = (await FindAsync().ConfigureAwait(false))!;
        if (machines.TryFind(name)?.Machine is not IDatabaseStateMachine) return after with { Version = version };

        // A replica that lags or is being rebuilt cannot tell whether the migration has succeeded. A halted one reports its halt instead.
        bool isCatchingUp = after is { SchemaVersion: null, Problem: not null } && after.Members.All(static member => member.HaltedAt is null);
        return after.Version >= version && !isCatchingUp ? after : throw new UnknownOutcomeException(
            $"The version was raised to {version}, but this node has not run the migration yet. `dengine machine list` shows its outcome.");

        async Task<StateMachineStatus?> FindAsync() =>
            (await GetStateMachinesAsync(cancellationToken).ConfigureAwait(false)).FirstOrDefault(machine => machine.Name == name);
    }

    public Task SkipCommandAsync(Administrator? by, string name, long index, CancellationToken cancellationToken) =>
        ExecuteAdminRequestAsync(by, new MachineControl.Skip(name, index), migrationDeadline: null, cancellationToken);

    /// <inheritdoc cref="EmbeddedEngine.CancelCommandAsync"/>
    public async Task<bool> CancelCommandAsync(Administrator? by, string name, long index, CancellationToken cancellationToken)
    {
        _ = await ExecuteAdminRequestAsync(by, new MachineControl.Cancel(name, index), migrationDeadline: null, cancellationToken).ConfigureAwait(false);
        for (TimeSpan deadline = service.NextDeadline; ; await Task.Delay(LoopCalls.Pause, cancellationToken).ConfigureAwait(false))
        {
            (bool isSkipped, Cancellation? pending) = await loop.AskAsync(ReadOutcome, cancellationToken).ConfigureAwait(false);
            if (isSkipped || pending?.Index != index) return isSkipped;
            if (service.Now < deadline) continue;
            throw new UnknownOutcomeException(
                $"The write at entry {index} is not canceled yet, because it may have finished on "
                + $"{string.Join(", ", pending.Awaited.Select(static node => $"node {node.Value}"))}. A node cannot rule that out if it is down, or if it has "
                + "restarted or the members have changed since the write was sent. "
                + $"To discard the write anyway: `dengine machine skip {name} {index}` (SkipCommandAsync).");
        }

        (bool, Cancellation?) ReadOutcome(Node node, TimeSpan now)
        {
            MachineRecord record = node.Machines!.Set.Find(name)!.Record;
            return (record.Skipped.Contains(index), record.Cancellation);
        }
    }

    public Task AdoptStateAsync(Administrator? by, string name, uint nodeId, CancellationToken cancellationToken) =>
        ExecuteAdminRequestAsync(by, new MachineControl.Adopt(name, new NodeId(nodeId)), migrationDeadline: null, cancellationToken);

    /// <summary>Returns the status of a replica. Call it only on the event loop.</summary>
    public static StateMachineStatus StatusOf(Replica replica, Node node)
    {
        MachineRegistry registry = node.Machines!.Set.Registry;
        MachineRecord record = replica.Record;
        SchemaStatus? schema = replica.Schema;
        return new StateMachineStatus
        {
            Name = replica.Name,
            Version = (record.IsUsed ? record.Code : registry.OldestOf(replica.Name)).Version,
            SchemaVersion = schema?.Version,
            MigrationProblem = schema?.DescribeFailure(replica.Name),
            Problem = node.Machines.ProblemOf(replica),
            RunningIndex = replica.Backlog?.Running?.Index,
            ComparedIndex = record.Comparison.AgreedIndex,
            Members = new PrintableList<StateMachineMember>(
                node.Raft.Membership.Members.ToArray().Where(member => !member.IsWitness).Select(member => MemberOf(member.Id))),
        };

        StateMachineMember MemberOf(NodeId id)
        {
            MachineFault? fault = id == node.Id ? replica.Fault : record.Halts.GetValueOrDefault(id.Value)?.Fault;
            return new StateMachineMember
            {
                NodeId = id.Value,
                Version = id == node.Id ? replica.Code?.Version : registry.CodeOf(id, replica.Name)?.Version,
                HaltedAt = fault?.Index,
                Problem = id == node.Id && fault is not null && !replica.IsRunning ? node.Machines.ProblemOf(replica) : fault?.Describe(replica.Name, id),
            };
        }
    }

    /// <summary>
    /// Executes an admin request for a state machine, and returns the version from its reply. A request that may run a migration has a deadline from
    /// <see cref="MigrationWait"/>. Any other has the usual request timeout.
    /// </summary>
    private async Task<int> ExecuteAdminRequestAsync(
        Administrator? by, MachineControl.OfMachine request, TimeSpan? migrationDeadline, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(request.Name, "name");
        if (migrationDeadline is null) _ = await service.CatchUpAsync(cancellationToken).ConfigureAwait(false);
        else await migrations.CatchUpAsync(migrationDeadline.Value, cancellationToken).ConfigureAwait(false);
        (bool isIsolating, FeatureLevel level, string[] names) = await loop.AskAsync(
            by, static (node, _) =>
                (node.Machines!.Set.IsIsolating, node.Raft.Membership.Level, node.Machines.Set.Replicas.ToArray().Select(replica => replica.Name).ToArray()),
            cancellationToken).ConfigureAwait(false);
        if (!isIsolating)
            throw new InvalidRequestException(
                "This operation requires feature level 0.2 (the cluster's data format version). "
                + "Update every node, then run `dengine upgrade` (UpgradeAsync).", ErrorCodes.UpgradeRequired);
        if (!names.Contains(request.Name))
            throw new InvalidRequestException($"This node has no state machine of that name. Available: [{string.Join(", ", names)}].")
            { IsConfidential = true };

        if (request is MachineControl.Cancel && !EntryRules.Of(level).HasDatabaseThreads)
            throw new InvalidRequestException(
                "Canceling a write requires feature level 0.9 (the cluster's data format version). "
                + "Update every node, then run `dengine upgrade` (UpgradeAsync).", ErrorCodes.UpgradeRequired);
        if (request is MachineControl.Cancel && machines.TryFind(request.Name)?.Machine is not IThreadedStateMachine)
            throw new InvalidRequestException("Only a write of a replicated database can be canceled, and this state machine is not a database.");

        // The entry that raises the version would keep its low feature level permanently, so an OnVersionRaised that sets a timer could never run.
        if (request is MachineControl.Raise && !EntryRules.Of(level).HasServices
            && machines.TryFind(request.Name)?.Machine is IJsonStateMachine { HasOwnHook: true })
            throw new InvalidRequestException(
                "This state machine's migration method OnVersionRaised requires feature level 0.4 (the cluster's data format version). "
                + "Run `dengine upgrade` (UpgradeAsync) first.",
                ErrorCodes.UpgradeRequired);
        var form = new ReplyForm<byte[]>(static reply => reply.ToArray()) { Machine = request.Name };
        CommandBuffer command = CommandBuffer.Copy(request.ToBytes());
        ControlReply reply = ControlReply.Read(migrationDeadline is { } deadline
            ? await migrations.ExecuteAsync(RequestContext.Internal, command, form, deadline, cancellationToken).ConfigureAwait(false)
            : await service.ExecuteAsync(RequestContext.Internal, command, form, cancellationToken).ConfigureAwait(false));
        if (reply.Rejection.Length > 0) throw new InvalidRequestException(reply.Rejection);

        // Catch up, so that the caller's next request to this node sees the effect.
        if (migrationDeadline is null) await ((Task)service.CatchUpAsync(cancellationToken).AsTask()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        else if (machines.TryFind(request.Name) is { } hosted) await WaitForMigrationAsync(hosted, cancellationToken).ConfigureAwait(false);
        return reply.Version;
    }

    private async Task WaitForMigrationAsync(HostedMachine machine, CancellationToken cancellationToken)
    {
        try
        {
            await reader.WaitForBacklogAsync(machine, hasTimeout: false, blocks: false, cancellationToken).ConfigureAwait(false);
        }
        catch (StateMachineHaltedException)
        {
            // The version has been raised, and the status reports the halt.
        }
    }
}
