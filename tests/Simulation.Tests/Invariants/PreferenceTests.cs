using DEngine.Core.Nodes;
using DEngine.Core.Orders;
using DEngine.Core.Output;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants.Behavior;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

public sealed class PreferenceTests
{
    [Fact]
    public void A_transfer_to_a_node_that_is_not_preferred_or_not_healthy_or_that_comes_too_soon_is_detected()
    {
        var stage = new Stage();
        var checker = new PreferenceChecker(stage.Node(1), new NodeOptions { Raft = stage.Options, PreferredLeaders = [N2, new NodeId(9)] });
        TimeSpan now = TimeSpan.Zero;
        AssertViolation("PREF", "contrary to its list", () => Move(N3));
        AssertViolation("PREF", "which cannot lead", () => Move(new NodeId(9)));
        AssertViolation("PREF", "which is silent", () => Move(N2));
        Respond(timeouts: 1);
        AssertViolation("PREF", "recently silent", () => Move(N2));
        Respond(timeouts: 5);
        Move(N2);
        AssertViolation("PREF", "too soon", () => Move(N2));
        Respond(timeouts: 20);
        checker.OnEvent(new OrderAnswered(MemberOrder.Transfer(N1), new OrderAnswer(OrderStatus.Done, N1)), now);
        AssertViolation("PREF", "suspended", () => Move(N2));

        void Move(NodeId target) => checker.OnEvent(new MovingToPreferredLeader(target), now);

        void Respond(int timeouts)
        {
            for (int i = 0; i < timeouts; i++) checker.OnFrame(stage.From(2, new HeartbeatResponse(1, 1)), now += stage.Options.ElectionTimeoutMax);
        }
    }
}
