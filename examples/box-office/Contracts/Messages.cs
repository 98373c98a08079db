using DEngine;

namespace Tickets;

/// <summary>Holds a seat for up to ten minutes while a guest decides. The reply is null if the seat is not available.</summary>
public sealed record Hold(int Seat, string Guest, int Seconds = 120) : ICommand<Reservation?>;

/// <summary>
/// Pays for a held seat. The reply is false if the hold has ended. Otherwise a <see cref="Sold"/>, <see cref="Declined"/> or <see cref="InDoubt"/> event
/// follows. The guest generates the order ID once, and sends the same ID with every retry.
/// </summary>
public sealed record Confirm(int Seat, Guid ReservationId, Guid OrderId, string Card) : ICommand<bool>;

/// <summary>Releases a held seat. The reply is false if the hold has ended, or if its payment has started.</summary>
public sealed record Release(int Seat, Guid ReservationId) : ICommand<bool>;

/// <summary>Finds the free seat with the lowest number. The result is null if there is none.</summary>
public sealed record FindSeat : IQuery<int?>;

public sealed record Reservation(Guid Id, DateTimeOffset Until);

public sealed record Held(int Seat, string Guest) : IEvent;

public sealed record Sold(int Seat, string Guest) : IEvent;

/// <summary>The bank did not charge the guest, and the seat is available again.</summary>
public sealed record Declined(int Seat, string Guest, string Reason) : IEvent;

/// <summary>The bank did not respond, and may have charged the guest. The seat stays reserved until the guest retries <see cref="Confirm"/>.</summary>
public sealed record InDoubt(int Seat, string Guest) : IEvent;

public sealed record Released(int Seat, string Guest) : IEvent;

public sealed record Expired(int Seat, string Guest) : IEvent;
