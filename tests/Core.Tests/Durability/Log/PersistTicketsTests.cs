using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Persistence;

public sealed class PersistTicketsTests
{
    private static readonly HardState First = new(1, NodeId.None);
    private static readonly HardState Second = new(2, new NodeId(3));

    private readonly PersistTickets _tickets = new(durableIndex: 4, First);

    [Fact]
    public void A_completed_ticket_makes_durable_the_state_at_the_time_it_was_sealed()
    {
        long ticket = _tickets.Seal(7, Second, At(1));
        Assert.Equal((4, First), (_tickets.DurableIndex, _tickets.DurableHardState));
        _tickets.Complete(ticket);
        Assert.Equal((7, Second, ticket), (_tickets.DurableIndex, _tickets.DurableHardState, _tickets.Durable));
    }

    [Fact]
    public void Completing_a_ticket_completes_all_earlier_ones()
    {
        _tickets.Seal(5, First, At(1));
        long second = _tickets.Seal(6, First, At(2));
        _tickets.Seal(7, Second, At(3));
        _tickets.Complete(second);
        Assert.Equal((6, At(3)), (_tickets.DurableIndex, _tickets.PendingSince));
    }

    [Fact]
    public void A_write_does_not_make_the_entries_that_replaced_it_durable()
    {
        long old = _tickets.Seal(9, First, At(1));
        _tickets.Truncate(5);
        long replaced = _tickets.Seal(9, Second, At(2));
        _tickets.Complete(old);
        Assert.Equal(5, _tickets.DurableIndex);
        _tickets.Complete(replaced);
        Assert.Equal(9, _tickets.DurableIndex);
    }

    [Fact]
    public void A_truncation_lowers_the_durable_index()
    {
        _tickets.Truncate(2);
        Assert.Equal(2, _tickets.DurableIndex);
        _tickets.CheckInvariants(2, First);
    }

    [Fact]
    public void Earlier_tickets_do_not_count_after_the_log_restarts_at_a_snapshot()
    {
        long old = _tickets.Seal(50, First, At(1));
        _tickets.Restart(20);
        Assert.Equal(20, _tickets.DurableIndex);
        _tickets.Complete(old);
        Assert.Equal(20, _tickets.DurableIndex);
    }

    [Fact]
    public void Completing_a_ticket_that_was_not_issued_violates_an_invariant() =>
        Assert.Throws<InvariantViolationException>(() => _tickets.Complete(1));

    [Fact]
    public void A_log_that_ends_before_the_durable_index_is_detected() =>
        Assert.Throws<InvariantViolationException>(() => _tickets.CheckInvariants(3, First));

    private static TimeSpan At(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);
}
