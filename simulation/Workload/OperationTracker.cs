using System.Globalization;
using System.Text;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Quotas;
using DEngine.Protocol.Services;
using DEngine.Simulation.Checking.Histories;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Machines.Services;
using DEngine.Simulation.Model;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Workload;

/// <summary>Reports one client's requests and responses to the checkers, and tracks what the client has learned.</summary>
internal sealed class OperationTracker(SimulatedWorld world, RunPlan plan, int client)
{
    private const double SecondMachineShare = 0.4;

    private readonly Dictionary<string, string?> _lastRead = [];
    private readonly List<KeyValueRecord> _scanned = [];
    private readonly RequestModel? _limits = InputPlan.LimitsOf(plan.Workload);
    private readonly StoreClient _store = new(world, plan, client);

    private string Client => $"client {client}";

    /// <summary>
    /// If the step is a query for the application's service, runs the query immediately. Commands and queries for the application are stored in the value
    /// of a counter increment step, so the step is then returned as a plain increment. Any other step is returned unchanged.
    /// </summary>
    public OperationStep ExecuteQuery(OperationStep step)
    {
        if (!IsForService(step) || !world.Machine!.IsQuery(MachineDefinition.Unescape(step.Value))) return step;
        world.Machine.Clock.Skip(step.TimeSkip);
        world.Machine.Query(client, MachineDefinition.Unescape(step.Value), step.Aim);
        return step with { Value = "", TimeSkip = TimeSpan.Zero, Aim = DeadlineAim.None };
    }

    /// <summary>Records that an operation begins. Returns its command, which is empty for a read-only operation.</summary>
    public byte[] Begin(ClientOperation operation, TimeSpan now)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.StoreRequest, -1 - client, operation.Step.Number);
        if (operation.Function == ClientFunction.Add && operation.Step.TimeSkip > TimeSpan.Zero) world.Machine?.Clock.Skip(operation.Step.TimeSkip);
        byte[] command = operation.Step.Store switch
        {
            StoreAction.None when IsCall(operation) => BeginCall(operation),
            StoreAction.None when IsForMachine(operation.Step) => BeginProposal(operation),
            StoreAction.None => BeginKeyValueOperation(operation, now),
            StoreAction.Access => BeginAccessChange(ref random),
            StoreAction.Quota when world.IsSettled && world.States.At(world.States.LastIndex).Store.Limits is [var limit, ..] =>
                QuotaCommand.Encode(new Quota(limit.Kind, limit.Name)).Span.ToArray(),
            StoreAction.Quota => QuotaCommand.Encode(QuotaGenerator.Change(plan.Workload, world.States.Access.IsEnabled, ref random)).Span.ToArray(),
            _ => _store.Begin(operation),
        };
        if (_limits is not null && KeyValueCommand.TryRead(command, out KeyValueCommand simple)) operation.IsInvalid = !_limits.Allows(simple);
        bool isChange = operation.Step.Store is StoreAction.Access or StoreAction.Quota;

        // The node identifies the caller by the credentials of the connection.
        if (plan.Workload.Inputs.HasCredentials && !isChange && !operation.Step.ThroughNode && !world.IsSettled && random.Chance(0.8))
            return operation.Command = command;
        return operation.Command = AccessGenerator.WithCaller(command, isChange, world.States.Access, ref random);
    }

    /// <summary>Checks that a command is rejected as invalid if, and only if, the model says that it is.</summary>
    public void CheckValidity(ClientOperation operation, OperationOutcome outcome, Rejection? rejection)
    {
        bool isRejected = rejection?.Cause == RejectionCause.BeyondLimits
            || (rejection?.Cause == RejectionCause.Unreadable && operation.Step.Store == StoreAction.Txn);
        if (operation.IsInvalid ? outcome == OperationOutcome.Applied : isRejected)
            throw new ViolationException($"STORE {Client} gets {outcome} {rejection} for {(operation.IsInvalid ? "an invalid" : "a valid")} command");
        if (rejection?.Cause is RejectionCause.HeapFull or RejectionCause.HeapBeingMeasured or RejectionCause.EventBound
            && IsCall(operation) && AlarmService.IsDefinedBy(plan.Machine!) && operation.Step.Value.StartsWith("Cancel:", StringComparison.Ordinal))
            throw new ViolationException($"HEAP a call that adds nothing is rejected with {rejection.Cause}");
    }

    /// <summary>Records and checks the reply to an applied command. Returns the name of the outcome.</summary>
    public string Applied(ClientOperation operation, ReadOnlySpan<byte> reply, TimeSpan now)
    {
        if (operation.Proposal is var (machine, proposal))
        {
            LogPosition position = machine.Proposals.OnAcknowledged(Client, proposal, reply);
            world.Reads.OnAcknowledged(position);
            machine.OnResponded(client, position);
            return nameof(HistoryEventType.Ok);
        }

        if (IsCall(operation) && KeyValueReply.TryRead(reply, out KeyValueReply rejection) && AccessRejection.In(rejection) != AccessCheckResult.Allowed)
        {
            _ = CheckReply(operation, reply, rejection.Revision);
            world.Contents.Add(Quantity.RefusedCalls);
            return Failed(operation, now);
        }

        if (IsCall(operation))
        {
            LogPosition position = world.Machine!.OnCallResponded(client, operation.Command, reply);
            world.Reads.OnAcknowledged(position);
            if (world.Branches.Of(position).At(position.Index) is { Caller: not null } state && !state.IsAdministrator(CredentialIdIn(operation.Command)))
                world.Contents.Add(Quantity.GrantedCalls);
            return nameof(HistoryEventType.Ok);
        }

        if (operation.Step.Store != StoreAction.None && StoreReply.TryRead(reply.ToArray()) is { } ofStore)
        {
            CommittedStates states = CheckReply(operation, reply, ofStore.Index);
            if (operation.Step.Store == StoreAction.Access) world.Administrators.OnAcknowledged(states, ofStore.Index);
            else if (operation.Step.Store != StoreAction.Quota) _store.OnApplied(operation, states, ofStore);
            return nameof(HistoryEventType.Ok);
        }

        if (!WorkloadCommand.TryReadReply(reply, out KeyValueReply parsed, out long count) || parsed.Status == KeyValueStatus.Invalid)
            throw new ViolationException($"ANS {Client} got a reply that cannot be read for {operation.Function} {operation.Key}");
        CommittedStates branch = CheckReply(operation, reply, parsed.Revision);
        LogPosition source = branch.PositionAt(parsed.Revision);
        if (parsed.Status != KeyValueStatus.Ok) return Failed(operation, now);
        if (operation.CheckedBy == CheckerKind.History) world.Histories.BeforeResponse(client, source);
        if (operation.CheckedBy == CheckerKind.History && (operation.Function == ClientFunction.Delete || !parsed.Succeeded))
        {
            // A deletion and a failed compare-and-swap both reveal the previous value, so the linearizability search must find an instant at which the key had
            // that value.
            string? found = CommandOutcomeChecker.FoundBy(branch, parsed.Revision, operation.Key);
            world.History.OkHavingFound(client, now, HistoryValue.From(found), hasDeleted: parsed.Succeeded);
            return operation.Function == ClientFunction.Cas ? nameof(HistoryEventType.Fail) : nameof(HistoryEventType.Ok);
        }

        if (operation.CheckedBy != CheckerKind.Counter) world.History.Ok(client, now);
        else if (world.States.Contains(source)) world.Counters.OnAdded(Client, operation.Key, CountMin(operation), count, source);
        return nameof(HistoryEventType.Ok);
    }

    /// <summary>Records and checks the response to a read or scan. Returns the name of the outcome.</summary>
    public string RecordResponse(ClientOperation operation, NodeResponse response, TimeSpan now)
    {
        LogPosition source = response.Branch!.PositionAt(response.View.AppliedIndex);
        switch (operation.CheckedBy)
        {
            case CheckerKind.History:
                _lastRead[operation.Key] = response.Value;
                world.Histories.BeforeResponse(client, source);
                world.History.Ok(client, now, HistoryValue.From(response.Value));
                break;
            case CheckerKind.Counter:
                _ = long.TryParse(response.Value, CultureInfo.InvariantCulture, out long count);
                if (world.States.Contains(source)) world.Counters.OnRead(Client, operation.Key, CountMin(operation), count, source);
                break;
            default:
                if (operation.Function == ClientFunction.Scan) CheckScan(operation.Key, response);
                if (operation.Step.Store != StoreAction.None) _store.OnShown(operation.Step, response);
                break;
        }

        if (operation.IsStrong)
            world.Reads.CheckFreshness($"{operation.Function} {operation.Key} of {Client}", operation.Acknowledged, source);
        return nameof(HistoryEventType.Ok);
    }

    /// <summary>
    /// Records that the cluster definitely rejected the operation. The command tracker is told only about unique commands: deletions, and commands for leases,
    /// locks and compaction, may have the same bytes as other commands.
    /// </summary>
    public string Rejected(ClientOperation operation, TimeSpan now)
    {
        bool isUnique = operation.Function != ClientFunction.Delete && operation.Step.Store is StoreAction.None or StoreAction.Txn;
        if (operation.Proposal is { Record: var proposal }) proposal.IsRejected = true;
        else if (!operation.IsRead && isUnique) world.Commands.OnFailed(Client, operation.Command);
        return Failed(operation, now);
    }

    public void RejectedByQuota(ClientOperation operation, Rejection rejection)
    {
        QuotaChecker.OnRejected(
            rejection, operation.Command,
            world.Branches.All.SelectMany(branch => Enumerable.Range(0, (int)branch.LastIndex).Select(age => branch.At(branch.LastIndex - age).Store)));
        if (rejection.Cause is RejectionCause.LeaseQuota or RejectionCause.KeysQuota or RejectionCause.BytesQuota) world.Contents.Add(Quantity.TenantRefusals);
        if (rejection.Cause is RejectionCause.LeaseQuota) world.Contents.Add(Quantity.RefusedGrants);
    }

    /// <summary>Records that the operation definitely did not happen.</summary>
    public string Failed(ClientOperation operation, TimeSpan now)
    {
        if (operation.CheckedBy == CheckerKind.History) world.History.Fail(client, now);
        else if (operation.Function == ClientFunction.Add && !IsForMachine(operation.Step)) world.Counters.OnFailed(operation.Key);
        return nameof(HistoryEventType.Fail);
    }

    /// <summary>Records that it will never be known whether the operation took effect.</summary>
    public string Unknown(ClientOperation operation, TimeSpan now)
    {
        if (operation.IsRead) return Failed(operation, now);
        if (operation.CheckedBy == CheckerKind.History) world.History.Info(client, now);
        return nameof(HistoryEventType.Info);
    }

    /// <returns>The branch that the reply is from.</returns>
    private CommittedStates CheckReply(ClientOperation operation, ReadOnlySpan<byte> reply, long index)
    {
        CommittedStates branch = world.Commands.OnApplied(Client, operation.Command, index);
        world.Reads.OnAcknowledged(branch.PositionAt(index));
        CommandOutcomeChecker.CheckReply(branch, Client, reply, index);
        return branch;
    }

    private bool IsCall(ClientOperation operation) => IsForService(operation.Step);

    private bool IsForService(OperationStep step) => plan.Machine is { IsService: true } && IsForMachine(step);

    /// <summary>
    /// Returns whether the step is a state machine command. Such a command is stored in the value of an increment step, and is sent instead of it.
    /// </summary>
    private bool IsForMachine(OperationStep step) => plan.Machine is not null && step is { Function: ClientFunction.Add, Value.Length: > 0 };

    /// <summary>Encodes a command or a batch as a host does. The simulator's own commands have one byte, so a longer proposal stands for a batch.</summary>
    private byte[] BeginProposal(ClientOperation operation)
    {
        bool isForSecond = new RandomStreams(plan.Seed).Of(Concern.Application, 1 + client, operation.Step.Number).Chance(SecondMachineShare);
        StateMachineChecker machine = isForSecond ? world.Machine!.Second ?? world.Machine : world.Machine!;
        (byte[] prefix, byte[] proposed) = (NamePrefix.Of(machine.Name), MachineDefinition.Unescape(operation.Step.Value));
        byte[] command = plan.Application.BatchPercent > 0 && proposed.Length > 1
            ? CommandBatch.Encode(prefix, [.. proposed.Select(single => new ReadOnlyMemory<byte>([single]))]).Span.ToArray()
            : [.. prefix, .. proposed];
        operation.Proposal = (machine, machine.Proposals.OnSending(command));
        return command;
    }

    private byte[] BeginAccessChange(ref DeterministicRandom random)
    {
        AccessCommand change = AccessGenerator.Change(world.States.Access, hasService: plan.Machine is not null, ref random);
        return (plan.Workload.Inputs.HasCredentials ? AccessGenerator.ForCredentials(change, ref random) : change).Encode().Span.ToArray();
    }

    private byte[] BeginCall(ClientOperation operation)
    {
        ulong number = (operation.Number * (ulong)plan.Workload.ClientCount) + (ulong)client;
        ServiceCommand.Call call = world.Machine!.CallOf(MachineDefinition.Unescape(operation.Step.Value), number, operation.Step.Aim);
        operation.IsInvalid = call.IsRemote && call.Json.Length > _limits?.ValueBytesMax;
        if (!plan.Workload.Inputs.UsesAllOptions || !AlarmService.IsDefinedBy(plan.Machine!))
            return call.Encode(NamePrefix.Of(MachineDefinition.Name)).Span.ToArray();
        return UnusualCallGenerator.Encode(call, number).Span.ToArray();
    }

    private long CountMin(ClientOperation operation) => operation.CountedOn == world.States ? operation.CountMin : 0;

    private byte[] BeginKeyValueOperation(ClientOperation operation, TimeSpan now)
    {
        byte[] key = Encoding.UTF8.GetBytes(operation.Key);
        byte[] value = Encoding.UTF8.GetBytes(operation.Step.Value);
        HistoryRecorder history = world.History;
        operation.CountedOn = world.States;
        if (operation.CheckedBy == CheckerKind.Counter) operation.CountMin = world.Counters.OnBegun(operation.Key, operation.Function == ClientFunction.Add);
        switch (operation.Function)
        {
            case ClientFunction.Read:
                if (operation.CheckedBy == CheckerKind.History) history.InvokeRead(client, operation.Key, now);
                return [];
            case ClientFunction.Scan:
                return [];
            case ClientFunction.Write:
                history.InvokeWrite(client, operation.Key, HistoryValue.From(operation.Step.Value), now);
                return Encode(KeyValueCommand.Put(key, value));
            case ClientFunction.Delete:
                history.InvokeDelete(client, operation.Key, now);
                return Encode(KeyValueCommand.Delete(key));
            case ClientFunction.Cas:
                string? expected = operation.Step.Expected ?? _lastRead.GetValueOrDefault(operation.Key);
                history.InvokeCas(client, operation.Key, HistoryValue.From(expected), HistoryValue.From(operation.Step.Value), now);
                return Encode(expected is null
                    ? KeyValueCommand.PutIfAbsent(key, value)
                    : KeyValueCommand.CompareAndSwap(key, Encoding.UTF8.GetBytes(expected), value));
            case ClientFunction.Append:
                history.InvokeAppend(client, operation.Key, HistoryValue.From(operation.Step.Value), now);
                return WorkloadCommand.Append(key, value);
            case ClientFunction.Add:
                return WorkloadCommand.Add(key, Encoding.UTF8.GetBytes($"add {client}-{operation.Number}"));
            default:
                throw new InvalidOperationException($"unknown function {operation.Function}");
        }
    }

    /// <summary>
    /// Checks a scan. Its first page was taken when the node responded. The rest is read now from the same state, regardless of what has been written since.
    /// </summary>
    private void CheckScan(string prefix, NodeResponse response)
    {
        _scanned.Clear();
        _scanned.AddRange(response.FirstPage);
        if (response.HasMore) response.View.Scan(Encoding.UTF8.GetBytes(prefix), _scanned[^1].Key.Span, int.MaxValue, _scanned);
        ReadConsistencyChecker.CheckScan(response.Branch!, Client, prefix, response.View.AppliedIndex, _scanned);
    }

    private static long CredentialIdIn(ReadOnlySpan<byte> command) => CallerMark.Take(ref command).LoginId;

    private static byte[] Encode(in KeyValueCommand command)
    {
        var bytes = new byte[command.Size];
        command.Write(bytes);
        return bytes;
    }
}
