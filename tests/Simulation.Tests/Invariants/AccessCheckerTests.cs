using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Access;
using DEngine.Protocol.Log;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Machines.Services;
using DEngine.Simulation.Model;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

/// <summary>
/// Tests the simulator's checkers of access control, in a cluster that has just enabled authentication. They check which requests are
/// allowed, which user a service sees as its caller, and that authentication stays required.
/// </summary>
public sealed class AccessCheckerTests
{
    private readonly Stage _stage = new("wait 50ms");

    public AccessCheckerTests()
    {
        foreach (AccessCommand command in RootAccount.EnablingCommands)
            Assert.True(_stage.Raft(1).Propose(EntryKind.Command, RootAccount.PayloadOf(command), _stage[1].Now, out _));
        _stage[1].Propose(count: 0);
        _stage.World.RunUntil(_stage.World.Queue.Now + Ms(100));
    }

    [Fact]
    public void Admission_allows_only_the_users_that_the_model_allows()
    {
        AdmissionChecker.Check(_stage.Node(1).Access.State, _stage.World.States.Access);
        AssertViolation("AUTH", "is Allowed; the model says", () => AdmissionChecker.Check(AccessState.Blank, _stage.World.States.Access));
    }

    [Fact]
    public void A_service_gets_only_allowed_calls_and_the_name_of_their_user()
    {
        var allowed = new CommittedState(new(ModelOutcome.Applied, []), new ModelState(), Sessions: 0) { Caller = "user" };
        var context = new ApplyContext(7) { Caller = "user" };
        CallerChecker.Check(context, allowed);
        AssertViolation("AUTH", "is from root; the model says user", () => CallerChecker.Check(context with { Caller = "root" }, allowed));

        var denial = new ArrayBufferWriter<byte>();
        AccessCheckResult.Denied.ToReply(context.Index).Write(denial);
        AssertViolation("AUTH", "the model says Denied",
            () => CallerChecker.Check(context, allowed with { Outcome = new(ModelOutcome.Applied, denial.WrittenSpan.ToArray()) }));
    }

    [Fact]
    public void A_node_that_has_required_authentication_must_continue_to_require_it()
    {
        AdministratorChecker checker = _stage.World.Administrators;
        checker.Observe(_stage[2], isPass: true);
        _stage.Node(2).Access.State = AccessState.Blank;
        _stage.Node(2).Access.Publish();
        AssertViolation("AUTH", "now lets anyone in", () => checker.Observe(_stage[2], isPass: true));
    }
}
