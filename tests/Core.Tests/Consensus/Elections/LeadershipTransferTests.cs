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
        Assert.Equal((true, Second, Deadline), (_transfer.IsUnderWay, _transfer.Target, _transfer.Deadline));
        _transfer.End();
        Assert.Equal((false, null), (_transfer.IsUnderWay, _transfer.Deadline));
    }

    [Fact]
    public void Leadership_is_handed_to_one_node_at_a_time()
    {
        _transfer.Begin(Second, Deadline);
        Assert.Throws<InvariantViolationException>(() => _transfer.Begin(Second, Deadline));
    }

    [Fact]
    public void A_follower_that_hands_over_is_noticed_and_a_leader_that_does_so_to_itself()
    {
        _transfer.Begin(Second, Deadline);
        _transfer.CheckInvariants(isLeader: true, First);
        Assert.Throws<InvariantViolationException>(() => _transfer.CheckInvariants(isLeader: false, First));
        Assert.Throws<InvariantViolationException>(() => _transfer.CheckInvariants(isLeader: true, Second));
    }
}
