using DEngine.Protocol.Client;
using DEngine.Simulation.Tests.Invariants;
using DEngine.Simulation.World.Nodes;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Machines;

/// <summary>
/// Tests the checks on the operations that a simulated application submits to its node. The node's real results are not delivered to them, so
/// each test can supply the behavior that it wants to check.
/// </summary>
public sealed class HostOperationsTests
{
    private readonly HostOperations _operations;
    private readonly HostOperation _operation = new(new byte[] { 1 }, TimeSpan.FromSeconds(5), (_, _) => { });

    public HostOperationsTests()
    {
        var stage = new Stage("wait 100ms");
        _operations = new HostOperations(stage.Node(1), () => stage[1].Now);
    }

    [Fact]
    public void An_operation_that_is_abandoned_before_its_deadline_is_detected()
    {
        _operations.Submit(_operation);
        AssertViolation("ANS", "before its deadline", () => _operations.OnResult(token: 0, OperationOutcome.NoLeader, []));
    }

    [Fact]
    public void A_canceled_operation_that_outlasts_the_pass_is_detected()
    {
        _operations.Submit(_operation with { CancelAfter = TimeSpan.Zero });
        Assert.True(_operations.CancelDue());
        AssertViolation("ANS", "does not end a canceled operation", _operations.OnPassEnded);
    }
}
