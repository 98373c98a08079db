using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Access;
using DEngine.Protocol.Log;
using DEngine.Simulation.Invariants.Answers;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

/// <summary>The checkers of admission and of logins, in a cluster that has just turned logins on.</summary>
public sealed class AccessCheckerTests
{
    private readonly Stage _stage = new("upgrade n1; wait 50ms");

    public AccessCheckerTests()
    {
        foreach (AccessCommand command in RootAccount.Requiring) Assert.True(_stage.Raft(1).Propose(EntryKind.Command, RootAccount.PayloadOf(command), _stage[1].Now, out _));
        _stage[1].Propose(count: 0);
        _stage.World.RunUntil(_stage.World.Queue.Now + Ms(100));
    }

    [Fact]
    public void Admission_lets_in_only_whom_the_model_allows()
    {
        AdmissionChecker.Judge(_stage.Node(1).Access.State, _stage.World.States.Access);
        Red("AUTH", "is Allowed; the model says", () => AdmissionChecker.Judge(AccessState.Blank, _stage.World.States.Access));
    }

    [Fact]
    public void A_node_that_has_required_logins_goes_on_requiring_them()
    {
        AdministratorChecker checker = _stage.World.Administrators;
        checker.Look(_stage[2], isPass: true);
        _stage.Node(2).Access.State = AccessState.Blank;
        _stage.Node(2).Access.Publish();
        Red("AUTH", "lets anyone in now", () => checker.Look(_stage[2], isPass: true));
    }
}
