namespace DEngine;

/// <summary>
/// The time interval, including both ends, in which a revision was created, according to the cluster's clock. The interval is at most one second long for at
/// least the last hour, and up to a minute, an hour or a day for older revisions.
/// </summary>
/// <param name="Earliest">The earliest possible time, in UTC.</param>
/// <param name="Latest">The latest possible time, in UTC.</param>
public readonly record struct RevisionTime(DateTimeOffset Earliest, DateTimeOffset Latest);
