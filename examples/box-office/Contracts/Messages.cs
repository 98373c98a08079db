using DEngine;

namespace Tickets;

/// <summary>Keeps a seat for a guest who is still paying, for ten minutes at most. The reply is null if the seat is not free.</summary>
public sealed record Hold(int Seat, string Guest, int Seconds = 120) : ICommand<Reservation?>;

/// <summary>Buys a held seat. The reply is false if the hold has ended.</summary>
public sealed record Confirm(int Seat, Guid ReservationId) : ICommand<bool>;

/// <summary>Gives a held seat back. The reply is false if the hold has ended.</summary>
public sealed record Release(int Seat, Guid ReservationId) : ICommand<bool>;

/// <summary>Finds the free seat with the lowest number. The result is null if there is none.</summary>
public sealed record FindSeat : IQuery<int?>;

public sealed record Reservation(Guid Id, DateTimeOffset Until);

public sealed record Held(int Seat, string Guest) : IEvent;

public sealed record Sold(int Seat, string Guest) : IEvent;

public sealed record Released(int Seat, string Guest) : IEvent;

public sealed record Expired(int Seat, string Guest) : IEvent;
