using System.Collections.Immutable;
using DEngine;
using DEngine.Core.StateMachine;

namespace Tickets;

/// <summary>Sells each seat at most once. A guest first holds a seat, and the hold expires if the guest does not pay in time.</summary>
public sealed class BoxOffice : ReplicatedService<Hall>
{
    private const int Seats = 2000, PriceCents = 2500;

    public BoxOffice()
        : base(new Hall(ImmutableSortedDictionary<int, Booking>.Empty))
    {
        AddCommand<Hold, Reservation?>(OnHold).Expose();
        AddCommand<Confirm, bool>(OnConfirm).Expose();
        AddCommand<Release, bool>(OnRelease).Expose().Shrinks();
        AddTimer<Expire>(OnExpire);
        AddCall<Charge, Receipt>(OnCharged).GiveUpAfter(TimeSpan.FromMinutes(15));
        AddQuery<FindSeat, int?>(OnFindSeat).Expose();
        AddEvent<Held>().Expose();
        AddEvent<Sold>().Expose();
        AddEvent<Declined>().Expose();
        AddEvent<InDoubt>().Expose();
        AddEvent<Released>().Expose();
        AddEvent<Expired>().Expose();
    }

    private static (Hall, Reservation?) OnHold(Hall hall, Hold hold, ApplyContext context)
    {
        if (hold.Seat is < 1 or > Seats || hall.Bookings.ContainsKey(hold.Seat)) return (hall, null);
        var duration = TimeSpan.FromSeconds(Math.Clamp(hold.Seconds, 1, 600));
        var reservation = new Reservation(context.NewGuid(), context.UtcNow + duration);
        context.Schedule(TimerOf(hold.Seat), duration, new Expire(hold.Seat));
        context.Emit(new Held(hold.Seat, hold.Guest));
        return (new Hall(hall.Bookings.Add(hold.Seat, new Booking(hold.Guest, reservation.Id))), reservation);
    }

    private static (Hall, bool) OnConfirm(Hall hall, Confirm confirm, ApplyContext context)
    {
        if (hall.Find(confirm.Seat, confirm.ReservationId) is not { } booking || (booking.OrderId ?? confirm.OrderId) != confirm.OrderId) return (hall, false);

        // The bank detects retries by this idempotency key, so the key is derived from the guest's command. After a restore from backup, the guest holds the
        // seat again and gets a different reservation. A key derived from the reservation, or from a counter, would be new to the bank, and the guest would pay
        // twice.
        string key = $"order/{confirm.OrderId}/seat/{confirm.Seat}";
        if (booking.Receipt is null && !context.IsCallPending(key)) context.Call(key, new Charge(confirm.Seat, confirm.Card, PriceCents));
        context.CancelTimer(TimerOf(confirm.Seat));
        return (new Hall(hall.Bookings.SetItem(confirm.Seat, booking with { OrderId = confirm.OrderId })), true);
    }

    private static Hall OnCharged(Hall hall, Charge charge, CallResult<Receipt> result, ApplyContext context)
    {
        Booking booking = hall.Bookings[charge.Seat];
        switch (result.Outcome)
        {
            case CallOutcome.Answered:
                context.Emit(new Sold(charge.Seat, booking.Guest));
                return new Hall(hall.Bookings.SetItem(charge.Seat, booking with { Receipt = result.Answer }));
            case CallOutcome.Failed:
                context.Emit(new Declined(charge.Seat, booking.Guest, result.Error!));
                return new Hall(hall.Bookings.Remove(charge.Seat));
            default:
                // The outcome is unknown: the guest may have paid, so the seat is neither sold nor released.
                context.Emit(new InDoubt(charge.Seat, booking.Guest));
                return hall;
        }
    }

    private static (Hall, bool) OnRelease(Hall hall, Release release, ApplyContext context)
    {
        if (hall.Find(release.Seat, release.ReservationId) is not { OrderId: null } booking) return (hall, false);
        context.CancelTimer(TimerOf(release.Seat));
        context.Emit(new Released(release.Seat, booking.Guest));
        return (new Hall(hall.Bookings.Remove(release.Seat)), true);
    }

    // A canceled timer never fires, so the seat is still held.
    private static Hall OnExpire(Hall hall, Expire expire, ApplyContext context)
    {
        context.Emit(new Expired(expire.Seat, hall.Bookings[expire.Seat].Guest));
        return new Hall(hall.Bookings.Remove(expire.Seat));
    }

    private static int? OnFindSeat(Hall hall, FindSeat query) => Enumerable.Range(1, Seats).Except(hall.Bookings.Keys).Cast<int?>().FirstOrDefault();

    private static string TimerOf(int seat) => $"seat/{seat}";
}

/// <summary>The command that a hold's timer applies. It is not in the Contracts project, because clients never send it.</summary>
public sealed record Expire(int Seat);

/// <summary>
/// The external call to the bank. In production, send the payment provider's token instead of card details, because the request is stored in the Raft log.
/// </summary>
public sealed record Charge(int Seat, string Card, int Cents) : ICall<Receipt>;

public sealed record Receipt(string Number);

public sealed record Hall(ImmutableSortedDictionary<int, Booking> Bookings)
{
    public Booking? Find(int seat, Guid reservationId) =>
        Bookings.TryGetValue(seat, out Booking? booking) && booking.ReservationId == reservationId ? booking : null;
}

/// <summary>A held seat. If it has an order ID, payment is in progress. If it also has a receipt, the seat is sold.</summary>
public sealed record Booking(string Guest, Guid ReservationId, Guid? OrderId = null, Receipt? Receipt = null);
