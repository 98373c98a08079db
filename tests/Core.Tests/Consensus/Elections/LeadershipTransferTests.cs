using DEngine.Core.Elections;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Elections;

public sealed class LeadershipTransferTests
{
    private static readonly NodeId First = new(1), Second = new(2);
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(2);

    private readonly LeadershipTransfer _transfer = new();

    [Fact]
    public void A_transfer_has_a_deadline_until_it_ends()
    {
        Assert.Null(_transfer.Deadline);
        _transfer.Begin(Second, Deadline);
        Assert.Equal((true, Second, Deadline), (_transfer.IsInProgress, _transfer.Target, _transfer.Deadline));
        _transfer.End();
        Assert.Equal((false, null), (_transfer.IsInProgress, _transfer.Deadline));
    }

    [Fact]
    public void Leadership_is_handed_to_one_node_at_a_time()
    {
        _transfer.Begin(Second, Deadline);
        Assert.Throws<InvariantViolationException>(() => _transfer.Begin(Second, Deadline));
    }

    [Fact]
    public void A_transfer_to_the_leader_itself_violates_an_invariant()
    {
        _transfer.Begin(Second, Deadline);
        _transfer.CheckInvariants(First);
        Assert.Throws<InvariantViolationException>(() => _transfer.CheckInvariants(Second));
    }
}
