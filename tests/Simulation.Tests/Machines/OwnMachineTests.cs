using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Services;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Operators;
using DEngine.Simulation.Tests.Invariants;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Machines;

/// <summary>
/// Each test gives the checkers of a custom state machine replies, states or events that no correct node has. The checkers compare them with
/// those of a reference replica, which applies the same commands outside the cluster.
/// </summary>
public sealed class OwnMachineTests
{
    private static readonly byte[] Command = [(byte)'a'];

    private readonly Stage _stage = new();
    private readonly StateMachineChecker _checker;
    private readonly ApplyContext _context;

    public OwnMachineTests()
    {
        _checker = new StateMachineChecker(Ledger.Own, _stage.World.Branches);
        _context = new ApplyContext(1, 1, _stage.World.States.EntryAt(1).Stamp.Time);
    }

    [Fact]
    public void Every_node_has_the_reply_and_the_state_of_the_reference()
    {
        var ledger = new Ledger();
        var reply = new ArrayBufferWriter<byte>();
        ledger.Apply(_context, Command, reply);
        ledger.Publish(1);
        byte[] kept = [1, .. reply.WrittenSpan];
        _checker.OnApplying(StepOf(_context));
        _checker.OnApplied(N1, StepOf(_context), kept);
        _checker.OnPublished(N1, 1, ledger);
        AssertViolation("OWN", "elsewhere it was", () => _checker.OnApplied(N2, StepOf(_context with { Time = TimeSpan.FromDays(1) }), kept));
        AssertViolation("OWN", "the reply to log entry 1 is longer than", () => _checker.OnApplied(N2, StepOf(_context), default));
        AssertViolation("OWN replicas diverged: n2 replied ", " to log entry 1, but", () => _checker.OnApplied(N2, StepOf(_context), kept.AsMemory(..^1)));
        AssertViolation("OWN", "the state of n2 at log entry 1 differs", () => _checker.OnPublished(N2, 1, new Ledger()));
    }

    [Fact]
    public void A_command_is_applied_with_the_time_of_its_entry()
    {
        _checker.OnApplying(StepOf(_context));
        _checker.CheckContexts();
        var late = new StateMachineChecker(Ledger.Own, _stage.World.Branches);
        late.OnApplying(StepOf(_context with { Time = _context.Time + Ms(1) }));
        AssertViolation("OWN", "was applied with", late.CheckContexts);
    }

    /// <summary>The <see cref="ReferenceReplica"/> runs the model.</summary>
    [Fact]
    public void An_exception_from_the_model_is_a_violation()
    {
        var checker =
            new StateMachineChecker(Ledger.Own with { CreateModel = () => _ => throw new InvalidOperationException("not so") }, _stage.World.Branches);
        AssertViolation("MODEL check failed at log entry 1 (command a,", "not so", () => checker.OnApplying(StepOf(_context)));
    }

    [Fact]
    public void An_event_is_delivered_in_order_and_after_its_entry_is_published()
    {
        (WatchedMachine machine, WatchedReplica replica) = Watch(_checker);
        var emitted = new StateMachineEvent(1, Command);
        Apply(machine, Command);
        AssertViolation("OWN", "delivers an event of entry 1 after one of 0, and has published 0", () => replica.OnEvent(emitted));
        machine.Publish(1);
        AssertViolation("OWN", "delivers an event of entry 0 after one of 1", () => replica.OnEvent(emitted with { Index = 0 }));
        replica.OnEvent(emitted);
        AssertViolation("OWN", "emitted no event", () => machine.Publish(2));
    }

    [Fact]
    public void A_node_delivers_the_same_events_as_the_reference()
    {
        var checker = new EventChecker(N1);
        checker.Expect([new StateMachineEvent(1, Command)]);
        AssertViolation("OWN", "emitted no event, but", checker.OnPublished);
        checker.OnDelivered(new StateMachineEvent(1, "b"u8.ToArray()));
        AssertViolation("OWN", "emitted the event b at log entry 1, but", checker.OnPublished);
    }

    [Fact]
    public void The_observer_is_not_notified_of_a_failure_that_the_reply_does_not_contain()
    {
        (WatchedMachine machine, WatchedReplica replica) = Watch(new StateMachineChecker(Warehouse.Own, _stage.World.Branches));
        byte[] command = ((Warehouse)Warehouse.Own.Create()).Encode(new Warehouse.Movement(Item: 1, Change: 2));
        replica.OnFailed(1, new InvalidOperationException());
        AssertViolation("OWN", "to entry 1 and the report to its observer disagree", () => Apply(machine, command));
    }

    [Fact]
    public void Serving_replicas_have_the_same_state()
    {
        var stage = new Stage("wait 200ms; c0 add count0 proposing a; wait 9s", "own-machine releases");
        MachineOperator.CompareReplicas(stage.World);
        IStateMachine wrong = stage[2].OwnReplica!.Code!.Machine;
        wrong.Apply(_context, Command, new ArrayBufferWriter<byte>());
        wrong.Publish(1);
        AssertViolation("OWN", "serve different states", () => MachineOperator.CompareReplicas(stage.World));
    }

    [Fact]
    public void A_command_is_encoded_completely_and_without_its_default_values()
    {
        var movement = new Warehouse.Movement(Item: 1, Change: 2);
        var warehouse = (Warehouse)Warehouse.Own.Create();
        byte[] command = warehouse.Encode(movement);
        WarehouseModel.CheckEncoded(movement, command);
        AssertViolation("MODEL", "is encoded as", () => WarehouseModel.CheckEncoded(movement, command[..^1]));
        AssertViolation("MODEL", "is encoded as", () => WarehouseModel.CheckEncoded(movement, warehouse.Encode(movement with { Note = "more" })));
    }

    private static MachineStep StepOf(ApplyContext context) => new(StepKind.Command, context, Command);

    private static (WatchedMachine, WatchedReplica) Watch(StateMachineChecker checker)
    {
        var replica = new WatchedReplica(N1, checker, checker.Create());
        return (new WatchedMachine(N1, new KeyValueStore(), checker, replica), replica);
    }

    private void Apply(WatchedMachine machine, byte[] command) =>
        machine.Apply(_context, [.. NamePrefix.Of(MachineDefinition.Name), .. command], new ArrayBufferWriter<byte>());
}
