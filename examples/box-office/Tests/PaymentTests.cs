using DEngine;
using Xunit;

namespace Tickets.Tests;

/// <summary>Plain unit tests that run without a cluster. Each test advances the clock and simulates the bank.</summary>
public sealed class PaymentTests
{
    private readonly ServiceTest<Hall> _office = ServiceTest.Of(new BoxOffice());
    private readonly Confirm _confirm;

    public PaymentTests() => _confirm = new Confirm(1, _office.Send(new Hold(1, "ada", Seconds: 120))!.Id, OrderId: Guid.NewGuid(), Card: "valid");

    [Fact]
    public void A_hold_lasts_until_its_deadline_and_no_longer()
    {
        _office.Advance(TimeSpan.FromSeconds(119));
        Assert.Null(_office.Send(new Hold(1, "bob")));

        _office.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(new Expired(1, "ada"), _office.Events[^1]);
        Assert.False(_office.Send(_confirm));
        Assert.Empty(_office.Calls);
    }

    [Fact]
    public void A_seat_is_sold_when_the_bank_responds_even_after_the_deadline_and_a_retry_is_not_charged()
    {
        Assert.True(_office.Send(_confirm));
        Assert.True(_office.Send(_confirm));
        TestCall payment = Assert.Single(_office.Calls);
        Assert.Equal(new Charge(1, "valid", 2500), payment.Request);

        _office.Advance(TimeSpan.FromMinutes(5));
        _office.Answer(payment.Key, new Receipt("r-1"));
        Assert.True(_office.Send(_confirm));
        Assert.Equal([new Held(1, "ada"), new Sold(1, "ada")], _office.Events);
        Assert.Empty(_office.Calls);
    }

    [Fact]
    public void A_declined_card_frees_the_seat()
    {
        _office.Send(_confirm);
        _office.Fail(_office.Calls[0].Key, "No funds.");

        Assert.Equal(new Declined(1, "ada", "No funds."), _office.Events[^1]);
        Assert.Equal(1, _office.Query(new FindSeat()));
    }

    [Fact]
    public void A_payment_in_doubt_keeps_the_seat_and_can_only_be_retried_with_the_same_key()
    {
        _office.Send(_confirm);
        TestCall payment = _office.Calls[0];
        _office.Advance(TimeSpan.FromMinutes(15));
        Assert.Equal(new InDoubt(1, "ada"), _office.Events[^1]);

        Assert.False(_office.Send(new Release(1, _confirm.ReservationId)));
        Assert.False(_office.Send(_confirm with { OrderId = Guid.NewGuid() }));
        Assert.True(_office.Send(_confirm));
        Assert.Equal([payment], _office.Calls);
    }
}
