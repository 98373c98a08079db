using System.Reflection;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.Tests.Invariants;
using DEngine.Simulation.Workload;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Network;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Runs;

/// <summary>
/// Tests the checks on the responses that a simulated client receives. In each test, a native client writes once, and then receives something
/// that no correct node would send. The router is the part of that client which chooses a node and retries requests.
/// </summary>
public sealed class ClientQueryResponseTests
{
    private readonly Stage _stage = new("c0 put x 1; until c0 ok", "native-clients 1");

    private SimulatedWorld World => _stage.World;

    private SimulatedClient Client => World.Clients[0];

    private NativeClientTransport Transport => Client.Native!;

    private Entry Written => World.States.EntryAt(World.States.LastIndex);

    private byte[] Reply => [.. World.States.At(Written.Index).Outcome.Reply];

    [Fact]
    public void An_unreadable_reply_is_detected()
    {
        var book = new OperationTracker(World, _stage.Plan, 0);
        AssertViolation("ANS", "got a reply that cannot be read for Write x", () => book.Applied(Client.Latest!, Reply.AsSpan(1), World.Queue.Now));
    }

    [Fact]
    public void A_reused_sequence_number_must_get_its_first_response()
    {
        var repeated = new SequenceNumberReuse(World, _stage.Plan, 0);
        var again = new Request(0, RequestKind.Repetition) { Payload = Written.Payload, FirstEntry = Written.Position, FirstReply = Reply };
        var response = new NodeResponse { Status = CommandStatus.Applied, Reply = Reply };
        repeated.OnResponse(again, response);
        AssertViolation("ANS", "cannot be read for a reused sequence number", () => repeated.OnResponse(again, response with { Reply = [] }));
        AssertViolation("XO", "got a different response than before", () => repeated.OnResponse(again with { FirstReply = [] }, response));
    }

    [Fact]
    public void A_client_gets_results_only_for_its_current_operation_and_a_well_formed_command_is_never_Malformed()
    {
        ClientOperation over = Client.Latest!, current = Begin(ClientFunction.Write);
        AssertViolation("ANS", "is not waiting for that operation", () => Client.OnNativeWrite(over, OperationOutcome.Applied, Reply));
        AssertViolation("ANS", "received Malformed (Unstated) for a well-formed command", () => Client.OnNativeWrite(current, OperationOutcome.Malformed, []));
        Client.OnNativeWrite(current, OperationOutcome.Overloaded, []);
    }

    /// <summary>
    /// Replaces the client's session with a new one, which does not know the pending write. That simulates a session that never completes a
    /// canceled write.
    /// </summary>
    [Fact]
    public void A_canceled_write_must_be_completed()
    {
        SimulatedClient right = WithOverdueWrite(out _);
        right.OnWake();
        Assert.False(right.IsBusy);

        SimulatedClient wrong = WithOverdueWrite(out RunPlan plan);
        typeof(SimulatedClient).GetField("_session", BindingFlags.Instance | BindingFlags.NonPublic)!
            .SetValue(wrong, new SessionClient(plan.Node.OwnSession, wrong, 1));
        AssertViolation("ANS", "has canceled a write, but receives no outcome", wrong.OnWake);

        static SimulatedClient WithOverdueWrite(out RunPlan plan)
        {
            var stage = new Stage(settings: "hasty yes");
            (SimulatedClient client, plan) = (stage.World.Clients[0], stage.Plan);
            client.Begin(new OperationStep(0, 2, ClientFunction.Write, "x") { Value = "2" });
            client.Latest!.GiveUpAt = stage.World.Queue.Now;
            return client;
        }
    }

    [Fact]
    public void A_router_completes_an_operation_only_once() =>
        AssertViolation("ANS", "received the outcome of its operation 1 twice", () => ((IClientPort)Transport).Complete(1, OperationOutcome.Applied, Reply));

    [Fact]
    public void Only_an_operation_that_was_sent_can_have_an_unknown_outcome()
    {
        ClientOperation sent = Begin(ClientFunction.Write);
        ((IClientPort)Transport).Complete(2, OperationOutcome.Unknown, []);
        Assert.Equal("Info", sent.Outcome);
        Transport.OnClosed(Transport.Wire!);
        Begin(ClientFunction.Delete, number: 3);
        AssertViolation("ANS", "none of its attempts can have been applied", () => ((IClientPort)Transport).Complete(3, OperationOutcome.Unknown, []));
    }

    [Fact]
    public void A_router_completes_an_operation_by_its_deadline()
    {
        ClientOperation operation = Begin(ClientFunction.Read);
        operation.GiveUpAt = World.Queue.Now;
        Transport.OnWake();
        operation.GiveUpAt -= TimeSpan.FromTicks(1);
        AssertViolation("ANS", "has not received the outcome of Read x", Transport.OnWake);
    }

    [Fact]
    public void A_router_leaves_a_node_that_finds_no_leader()
    {
        void RespondAndWait(SimulatedWire wire)
        {
            Transport.OnResponse(new Request(0, RequestKind.Read) { Attempt = 77 }, wire, new NodeResponse { ReadStatus = ReadStatus.NoLeader });
            World.RunUntil(World.Queue.Now + NativeClientPlan.RouterOf(_stage.Plan).LeaderlessMax + Ms(50));
            Transport.OnWake();
        }

        // The router does not know the second connection, so it never closes it.
        RespondAndWait(Transport.Wire!);
        SimulatedWire unknown = new Stage().World.Wires.Dial(Transport, 0, 77, 0);
        AssertViolation("ANS", "stays with a node that has found no leader", () => RespondAndWait(unknown));
    }

    [Fact]
    public void A_node_responds_to_a_request_only_once()
    {
        long number = World.Register(new Request(0, RequestKind.Read));
        World.Respond(_stage[1], number, new NodeResponse());
        AssertViolation("ANS", "got two responses", () => World.Respond(_stage[1], number, new NodeResponse()));
    }

    private ClientOperation Begin(ClientFunction function, long number = 2)
    {
        Client.Begin(new OperationStep(0, number, function, "x") { Value = "2" });
        return Client.Latest!;
    }
}
