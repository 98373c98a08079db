using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Machines.Services;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.Workload;

/// <summary>Generates a client's operations. Each operation depends only on its number, except for the commands of an application's workload.</summary>
internal sealed class OperationGenerator(RunPlan plan, int client, StateMachineChecker? machineChecker = null)
{
    private static readonly StoreAction[] StoreMix =
    [
        .. Enumerable.Repeat(StoreAction.Txn, 8), .. Enumerable.Repeat(StoreAction.Query, 4), .. Enumerable.Repeat(StoreAction.Watch, 5),
        .. Enumerable.Repeat(StoreAction.Lease, 3), .. Enumerable.Repeat(StoreAction.Lock, 6), StoreAction.Compact,
    ];

    private readonly RandomStreams _streams = new(plan.Seed);
    private readonly TimeSkipGenerator _timeSkips = new(plan);

    /// <summary>
    /// Whether the run changes users and permissions. That is the case in a quarter of the runs, and in most runs with quotas or the simulator's own service.
    /// Other state machines are excluded, because a rejected command would hide what they are expected to do.
    /// </summary>
    private readonly bool _changesPermissions = plan.Machine is null or { MayRequireAuthentication: true }
        && (plan.Workload.Inputs.HasCredentials
            || new RandomStreams(plan.Seed).Of(Concern.StorePlan, 1).Chance(plan is { Machine: null, Workload.QuotaShare: 0 } ? 0.25 : 0.75));

    private WorkloadPlan Load => plan.Workload;

    /// <summary>Generates the store operation (feature level 0.2) with this number, or returns null if this number is an ordinary operation.</summary>
    public OperationStep? GenerateStoreOperation(long number)
    {
        DeterministicRandom random = _streams.Of(Concern.StoreAction, client, number);
        if (!random.Chance(Load.StoreShare)) return null;
        StoreAction action = StoreMix[random.Next(StoreMix.Length)];
        if (Load.QuotaShare > 0 && random.Chance(Load.QuotaShare)) action = StoreAction.Quota;
        OperationStep step = OperationStep.OfStore(client, number, _changesPermissions && random.Chance(0.4) ? StoreAction.Access : action);
        return step.Function == ClientFunction.Scan ? step with { FromFollower = random.Chance(0.5) } : step with { ThroughNode = random.Chance(0.3) };
    }

    public OperationStep Generate(long number, bool isUnderFaults = false, TimeSpan now = default)
    {
        DeterministicRandom random = _streams.Of(Concern.Operation, client, number);
        ClientFunction function = Load.Pick(ref random);
        string key = DrawKey(function, ref random);
        if (Load.Ebbs && isUnderFaults && function == ClientFunction.Write)
        {
            (long tide, long place) = Math.DivRem((number * Load.ClientCount) + client, Load.KeyCount);
            (function, key) = (tide % 2 == 0 ? ClientFunction.Write : ClientFunction.Delete, WorkloadPlan.KeyOf(place));
        }

        bool asks = function is ClientFunction.Read or ClientFunction.Scan;
        ReadConsistency consistency = DrawConsistency(ref random);
        bool fromFollower = random.Chance(Load.FollowerReads);
        bool throughNode = random.Chance(function == ClientFunction.Add && plan.Application.HostCallPercent > 0 ? 0.7 : 0.3);
        return new OperationStep(client, number, function, key)
        {
            Value = GenerateValue(function, number, ref random),

            // A scenario does not list the operations that follow the faults. If one of them moved the clock forward, nobody could see or replay that.
            TimeSkip = function == ClientFunction.Add && isUnderFaults ? _timeSkips.Generate(now, ref random) : TimeSpan.Zero,
            Aim = function == ClientFunction.Add && isUnderFaults ? _timeSkips.DrawAim(now, client, number) : DeadlineAim.None,
            Consistency = asks ? consistency : ReadConsistency.Linearizable,
            FromFollower = fromFollower,
            ThroughNode = !asks && throughNode,
        };
    }

    /// <summary>Generates a put. A store that can be full may reject every put, so half of its writes are deletions.</summary>
    public OperationStep GenerateWrite(long number)
    {
        bool mayBeFull = plan.Node.Memory is not null || plan.Disk.CapacityBytes < long.MaxValue || plan.Node.Store.QuotaBytes > 0;
        string key = WorkloadPlan.KeyOf(number % Load.KeyCount);
        return mayBeFull && number % 2 == 0
            ? new OperationStep(client, number, ClientFunction.Delete, key)
            : new OperationStep(client, number, ClientFunction.Write, key) { Value = $"c{client}-{number}" };
    }

    private string DrawKey(ClientFunction function, ref DeterministicRandom random)
    {
        long key = random.Chance(Load.HotKey) ? 0 : random.Next(Load.KeyCount);
        bool isOfCounter = function == ClientFunction.Add || (function == ClientFunction.Read && Load.CounterCount > 0 && random.Chance(0.3));
        if (isOfCounter) return WorkloadPlan.CounterOf(random.Next(Math.Max(1, Load.CounterCount)));
        if (function != ClientFunction.Scan) return WorkloadPlan.KeyOf(key);
        return random.Next(4) switch
        {
            0 => WorkloadPlan.KeyOf(key % 10),
            1 => WorkloadPlan.CounterPrefix,
            2 => "k",
            _ => "",
        };
    }

    private ReadConsistency DrawConsistency(ref DeterministicRandom random)
    {
        if (random.Chance(Load.EventualReads)) return ReadConsistency.Eventual;
        return random.Chance(Load.LeaseReads) ? ReadConsistency.Lease : ReadConsistency.Linearizable;
    }

    /// <summary>Returns the commands of a batch, or null for a single command. A cluster whose feature level rejects batches gets few of them.</summary>
    private byte[]? GenerateBatch(MachineDefinition own, long number, Dice dice)
    {
        if (plan.Application.BatchPercent == 0) return null;
        DeterministicRandom random = _streams.Of(Concern.Batches, client, number);
        if (!random.Chance(plan.Application.BatchPercent / 100.0)) return null;
        return [.. Enumerable.Range(0, (int)random.Between(2, random.Chance(0.9) ? 4 : 16)).SelectMany(_ => own.MakeCommand(dice))];
    }

    private string GenerateValue(ClientFunction function, long number, ref DeterministicRandom random)
    {
        switch (function)
        {
            case ClientFunction.Add when plan.Machine is { } own:
                var dice = new Dice(random.NextUInt64());
                if (GenerateBatch(own, number, dice) is { } batch) return MachineDefinition.Escape(batch);
                if (Load.Inputs.UsesAllOptions && AlarmService.IsDefinedBy(own) && machineChecker is not null && dice.Next(3) == 0)
                    return MachineDefinition.Escape(UnusualCallGenerator.Generate(dice));
                return (machineChecker is null ? own.MakeCommand(dice) : machineChecker.GenerateCommand(client, dice)) is { } command
                    ? MachineDefinition.Escape(command)
                    : "";
            case ClientFunction.Read or ClientFunction.Scan or ClientFunction.Delete or ClientFunction.Add:
                return "";
            case ClientFunction.Append:
                return $"{client}-{number};";
            default:
                // In a run with page files, most values are padded, because a short value always stays in memory and would never be read from a page.
                string value = $"c{client}-{number}".PadRight(plan.Pages.PageBytes > 0 && number % 4 != 0 ? 40 : 0, '.');
                return random.Chance(Load.LongValues) ? value.PadRight((int)random.Between(100, Load.ValueLengthMax), '.') : value;
        }
    }
}
