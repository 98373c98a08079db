using DEngine;

namespace Tickets;

/// <summary>Keeps a seat for a guest who is still choosing, for ten minutes at most. The reply is null if the seat is not free.</summary>
public sealed record Hold(int Seat, string Guest, int Seconds = 120) : ICommand<Reservation?>;

/// <summary>
/// Pays for a held seat. The reply is false if the hold has ended; else <see cref="Sold"/>, <see cref="Declined"/> or <see cref="InDoubt"/> follows. The guest
/// makes up the id of the order once, and sends the same one with every repeat.
/// </summary>
public sealed record Confirm(int Seat, Guid ReservationId, Guid OrderId, string Card) : ICommand<bool>;

/// <summary>Gives a held seat back. The reply is false if the hold has ended, or its payment has begun.</summary>
public sealed record Release(int Seat, Guid ReservationId) : ICommand<bool>;

/// <summary>Finds the free seat with the lowest number. The result is null if there is none.</summary>
public sealed record FindSeat : IQuery<int?>;

public sealed record Reservation(Guid Id, DateTimeOffset Until);

public sealed record Held(int Seat, string Guest) : IEvent;

public sealed record Sold(int Seat, string Guest) : IEvent;

/// <summary>The bank has taken nothing, and the seat is free again.</summary>
public sealed record Declined(int Seat, string Guest, string Reason) : IEvent;

/// <summary>The bank has not answered, and may have taken the money. The seat waits until the guest repeats <see cref="Confirm"/>.</summary>
public sealed record InDoubt(int Seat, string Guest) : IEvent;

public sealed record Released(int Seat, string Guest) : IEvent;

public sealed record Expired(int Seat, string Guest) : IEvent;
