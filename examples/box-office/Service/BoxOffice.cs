using System.Collections.Immutable;
using DEngine;
using DEngine.Core.StateMachine;

namespace Tickets;

/// <summary>Sells each seat once. A guest first holds a seat, and the seat is free again if the guest does not confirm in time.</summary>
public sealed class BoxOffice : ReplicatedService<Hall>
{
    private const int Seats = 2000;

    public BoxOffice()
        : base(new Hall(ImmutableSortedDictionary<int, Booking>.Empty))
    {
        AddCommand<Hold, Reservation?>(OnHold).Expose();
        AddCommand<Confirm, bool>(OnConfirm).Expose();
        AddCommand<Release, bool>(OnRelease).Expose().Shrinks();
        AddTimer<Expire>(OnExpire);
        AddQuery<FindSeat, int?>(OnFindSeat).Expose();
        AddEvent<Held>().Expose();
        AddEvent<Sold>().Expose();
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
        if (hall.FindHold(confirm.Seat, confirm.ReservationId) is not { } booking) return (hall, false);
        context.CancelTimer(TimerOf(confirm.Seat));
        context.Emit(new Sold(confirm.Seat, booking.Guest));
        return (new Hall(hall.Bookings.SetItem(confirm.Seat, booking with { IsSold = true })), true);
    }

    private static (Hall, bool) OnRelease(Hall hall, Release release, ApplyContext context)
    {
        if (hall.FindHold(release.Seat, release.ReservationId) is not { } booking) return (hall, false);
        context.CancelTimer(TimerOf(release.Seat));
        context.Emit(new Released(release.Seat, booking.Guest));
        return (new Hall(hall.Bookings.Remove(release.Seat)), true);
    }

    // A cancelled timer never fires, so the seat is still held.
    private static Hall OnExpire(Hall hall, Expire expire, ApplyContext context)
    {
        context.Emit(new Expired(expire.Seat, hall.Bookings[expire.Seat].Guest));
        return new Hall(hall.Bookings.Remove(expire.Seat));
    }

    private static int? OnFindSeat(Hall hall, FindSeat query) => Enumerable.Range(1, Seats).Except(hall.Bookings.Keys).Cast<int?>().FirstOrDefault();

    private static string TimerOf(int seat) => $"seat/{seat}";
}

/// <summary>The command of a hold's timer. It is not among the contracts, because no caller sends it.</summary>
public sealed record Expire(int Seat);

public sealed record Hall(ImmutableSortedDictionary<int, Booking> Bookings)
{
    public Booking? FindHold(int seat, Guid reservationId) =>
        Bookings.TryGetValue(seat, out Booking? booking) && !booking.IsSold && booking.ReservationId == reservationId ? booking : null;
}

public sealed record Booking(string Guest, Guid ReservationId, bool IsSold = false);
