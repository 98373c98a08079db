using DEngine.Core.Nodes;
using DEngine.Core.StateMachine.Access;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Machines.Services;
using DEngine.Simulation.Model;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.Workload;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

/// <summary>The checks of request limits, of queries by users and by time, and of shared credentials.</summary>
public sealed class InputCheckerTests
{
    private readonly Stage _stage = new("wait 50ms; c0 put x 1; c0 put y 2; wait 50ms");

    private CommittedStates States => _stage.World.States;

    [Fact]
    public void A_command_is_rejected_as_beyond_the_limits_only_if_it_is_and_is_then_never_applied()
    {
        var tracker = new OperationTracker(_stage.World, _stage.Plan, client: 0);
        var operation = new ClientOperation(new OperationStep(0, 1, ClientFunction.Write, "x"), TimeSpan.Zero);
        Rejection tooLarge = Rejection.BeyondLimits("too large");
        tracker.CheckValidity(operation, OperationOutcome.Applied, null);
        AssertViolation("STORE", "for a valid command", () => tracker.CheckValidity(operation, OperationOutcome.Malformed, tooLarge));
        operation.IsInvalid = true;
        tracker.CheckValidity(operation, OperationOutcome.Malformed, tooLarge);
        AssertViolation("STORE", "for an invalid command", () => tracker.CheckValidity(operation, OperationOutcome.Applied, null));
    }

    [Fact]
    public void A_transaction_that_puts_and_deletes_a_key_must_fail_validation()
    {
        Txn twice = Txn.Do(Txn.Put("b", ""), Txn.Do(Txn.Delete(KeyRange.From("a"))));
        RequestLimitsChecker.OnValidated(TxnRules.ForLog.Validate(twice), RequestModel.Unlimited.Allows(twice));
        AssertViolation("STORE", "finds no error", () => RequestLimitsChecker.OnValidated(null, RequestModel.Unlimited.Allows(twice)));
    }

    [Fact]
    public void A_transaction_is_counted_under_its_first_key() =>
        AssertViolation("STORE", "not its first key", () => RequestLimitsChecker.OnCounted(Txn.Do(Txn.Get("a"), Txn.Get("b")), "b"u8));

    [Fact]
    public void A_mistaken_skip_must_be_rejected()
    {
        SkipChecker.OnMistakenSkip(OperationOutcome.Applied, new ControlReply(1, "It is not halted.").ToBytes());
        AssertViolation("OWN", "is skipped", () => SkipChecker.OnMistakenSkip(OperationOutcome.Applied, new ControlReply(1, "").ToBytes()));
    }

    [Fact]
    public void A_token_that_is_not_in_use_expires()
    {
        var random = new DeterministicRandom(1);
        Change(RootAccount.EnablingCommands.Select(command => command.Action == AccessAction.AddUser
            ? command with { Password = SimulatedCredentials.HashOf(AccessGenerator.Root, ref random) }
            : command));
        var credentials = new SimulatedCredentials(_stage.Plan, client: 0, AccessGenerator.Root);
        CredentialSharing sharing = _stage.Node(1).CredentialSharing;
        credentials.Authenticate(_stage.Node(1));
        _stage.World.RunUntil(_stage.World.Queue.Now + Ms(200));
        credentials.Authenticate(_stage.Node(1));

        sharing.Add(sharing.Proofs.All.Single(proof => proof.EndMs != CredentialProof.NoEnd) with { EndMs = CredentialProof.NoEnd - 1 });
        _stage.World.RunUntil(_stage.World.Queue.Now + Ms(1000));
        AssertViolation("AUTH", "accepts a token", () => credentials.Authenticate(_stage.Node(1)));
    }

    [Fact]
    public void A_page_of_a_scan_begins_after_the_requested_key()
    {
        var scan = new StoreQuery.Scan(Prefix: default, After: "x"u8.ToArray(), Limit: 1, BytesMax: 100);
        var checker = new QueryChecker(States, "a reader");
        checker.Ask(_stage[1].Root, scan);
        AssertViolation("PAST", "the model has", () => checker.Check(scan, QueryReader.Execute(_stage[1].Root, scan with { After = default })));
    }

    [Fact]
    public void A_node_reports_a_revision_as_future_only_if_it_has_not_applied_it()
    {
        StoreResponse Ask(StoreQuery query) => _stage.Node(1).Times.Query(_stage[1].Root, query, _stage[1].Now);
        States.Times.CheckNode(Ask, States.LastIndex + 1);
        AssertViolation("TIME", "says Ok", () => States.Times.CheckNode(query => Ask(query) with { Status = StoreStatus.Ok }, States.LastIndex + 1));
    }

    [Fact]
    public void A_query_is_allowed_and_shows_users_only_as_the_model_says()
    {
        AccessState before = _stage.Node(1).Access.State;
        var users = new StoreQuery.Users(AccessQueryKind.ListUsers);
        Change(RootAccount.EnablingCommands.Take(1));
        AssertViolation("AUTH", "shows ''", () => AdmissionChecker.CheckQuery(before, States.Access, States.At(States.LastIndex).Store, users, null));
        Change(RootAccount.EnablingCommands.Skip(1));
        AdmissionChecker.CheckQuery(_stage.Node(1).Access.State, States.Access, States.At(States.LastIndex).Store, users, null);
        AssertViolation("AUTH", "the model says Unauthenticated", () =>
            AdmissionChecker.CheckQuery(before, States.Access, States.At(States.LastIndex).Store, new StoreQuery.Users(AccessQueryKind.GetRole, "x"), null));
    }

    [Fact]
    public void A_cluster_has_not_settled_until_its_followers_have_the_leaders_token_key()
    {
        var stage = new Stage("wait 50ms", "level 0.3");
        stage.Node(1).CredentialSharing.EnsureTokenKey(7);
        AssertViolation("LIVE", "lacks credentials", SimulatedCredentials.FindUnshared(stage.World));
        stage.World.RunUntil(stage.World.Queue.Now + Ms(100));
        Assert.Null(SimulatedCredentials.FindUnshared(stage.World));
    }

    private void Change(IEnumerable<AccessCommand> commands)
    {
        foreach (AccessCommand command in commands)
            Assert.True(_stage.Raft(1).Propose(EntryKind.Command, RootAccount.PayloadOf(command), _stage[1].Now, out _));
        _stage[1].Propose(count: 0);
        _stage.World.RunUntil(_stage.World.Queue.Now + Ms(100));
    }
}
