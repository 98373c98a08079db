using DEngine.Protocol.Primitives;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Tests.Invariants;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Machines;

public sealed class ProposalCheckerTests
{
    private static readonly byte[] Command = [1], Reply = [2];

    private readonly ProposalChecker _checker;
    private readonly LogPosition _first, _second;

    public ProposalCheckerTests()
    {
        var stage = new Stage("propose n1; wait 100ms");
        _checker = new ProposalChecker(stage.World.Branches);
        (_first, _second) = (stage.World.States.PositionAt(1), stage.World.States.PositionAt(2));
    }

    [Fact]
    public void The_same_bytes_may_be_applied_as_often_as_they_were_sent()
    {
        _checker.OnSending(Command);
        _checker.OnApplied(_first, Command, Reply);
        _checker.OnSending(Command);
        _checker.OnApplied(_second, Command, Reply);
        _checker.CheckLog();
    }

    [Fact]
    public void A_command_that_is_applied_twice_is_detected_even_if_it_is_sent_again_later()
    {
        _checker.OnSending(Command);
        _checker.OnApplied(_first, Command, Reply);
        _checker.OnApplied(_second, Command, Reply);
        _checker.OnSending(Command);
        AssertViolation("XO", "entry 2 applies a command", _checker.CheckLog);
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 99)]
    public void A_command_that_is_applied_after_its_rejection_or_outside_its_fence_is_detected(bool isRejected, long fence)
    {
        Proposal proposal = _checker.OnSending(Command);
        (proposal.IsRejected, proposal.Fence) = (isRejected, fence);
        _checker.OnApplied(_first, Command, Reply);
        AssertViolation("XO", "entry 1 applies a command", _checker.CheckLog);
    }

    [Fact]
    public void Returning_the_reply_to_an_earlier_command_with_the_same_bytes_is_detected()
    {
        _checker.OnApplied(_first, Command, Reply);
        Proposal proposal = _checker.OnSending(Command);
        _checker.OnApplied(_second, Command, [3]);
        AssertViolation("OWN", "no replica gave it", () => _checker.OnAcknowledged("a client", proposal, Reply));
    }
}
