namespace DEngine.Protocol.KeyValue;

/// <summary>The kind of result in a <see cref="TimeResponse"/>. The values are sent on the wire, and must never change.</summary>
internal enum TimeResultKind : byte
{
    /// <summary>The store had the returned revision at the requested time.</summary>
    Exact = 0,

    /// <summary>The requested revision was created between the two returned times, inclusive. Both are 0 if its time is unknown.</summary>
    Span = 1,

    /// <summary>The time is earlier than the oldest known date, or the cluster's date has jumped over it more than once.</summary>
    NoDate = 2,

    /// <summary>The cluster's date has jumped back, and has passed the time more than once.</summary>
    Ambiguous = 3,

    /// <summary>The time lies inside a group of changes that are dated together.</summary>
    Inexact = 4,

    /// <summary>The cluster's date has not reached the time.</summary>
    Future = 5,
}

/// <summary>
/// The response to <see cref="StoreQuery.RevisionAt"/> or <see cref="StoreQuery.TimeOf"/>. Times are in milliseconds since 1970, and 0 means none.
/// </summary>
/// <param name="Kind">The kind of result, which determines which other fields are valid.</param>
/// <param name="Revision">The revision, if the result is exact.</param>
/// <param name="EarlierMs">The start of a span. In a rejection, the nearest earlier time that has an exact result.</param>
/// <param name="LaterMs">The end of a span. In a rejection, the nearest later time that has an exact result.</param>
internal sealed record TimeResponse(TimeResultKind Kind, long Revision = 0, long EarlierMs = 0, long LaterMs = 0);
