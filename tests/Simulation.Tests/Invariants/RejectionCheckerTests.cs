using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants.Responses;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

public sealed class RejectionCheckerTests
{
    private static readonly Entry Command = new(new LogPosition(1, 5), EntryKind.Command, CommandBuffer.Copy("put"u8).Fill(7, 1, 1));

    private readonly RejectionChecker _checker = new();

    [Theory]
    [InlineData(CommandStatus.NoLeader, false)]
    [InlineData(CommandStatus.Overloaded, false)]
    [InlineData(CommandStatus.StorageFull, false)]
    [InlineData(CommandStatus.SessionExpired, true)]
    [InlineData(CommandStatus.Malformed, true)]
    internal void A_retry_does_not_hide_a_wrong_rejection(CommandStatus status, bool hasEffect)
    {
        Attempt(1);
        _checker.OnAppended(Command);
        _checker.OnResponded(1, status);
        Attempt(2);
        AssertViolation("CMD", $"was rejected: {status}", () => _checker.OnCommitted(Command.Position, hasEffect));
    }

    [Fact]
    public void A_rejection_after_the_commit_is_detected()
    {
        Attempt(1);
        _checker.OnAppended(Command);
        _checker.OnCommitted(Command.Position, hasEffect: true);
        AssertViolation("CMD", "is applied as entry 1:5", () => _checker.OnResponded(1, CommandStatus.NoLeader));
    }

    [Theory]
    [InlineData(CommandStatus.NoLeader, CommandStatus.Applied, true)]
    [InlineData(CommandStatus.Unknown, CommandStatus.Overloaded, true)]
    [InlineData(CommandStatus.NoLeader, CommandStatus.SessionExpired, false)]
    internal void One_earlier_attempt_is_enough_to_explain_an_entry(CommandStatus first, CommandStatus second, bool hasEffect)
    {
        Attempt(1);
        _checker.OnResponded(1, first);
        Attempt(2);
        _checker.OnAppended(Command);
        _checker.OnCommitted(Command.Position, hasEffect);
        Assert.Null(Record.Exception(() => _checker.OnResponded(2, second)));
    }

    private void Attempt(long request) => _checker.OnAttempt(request, client: 0, Command.Payload.Span);
}
