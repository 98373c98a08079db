namespace DEngine;

/// <summary>
/// The time interval, including both ends, in which a revision was created, according to the cluster's clock. For recent revisions (at least those of the last
/// hour), the interval is at most one second long. For older ones, it is up to a minute, an hour or a day long.
/// </summary>
/// <param name="Earliest">The earliest possible time, in UTC.</param>
/// <param name="Latest">The latest possible time, in UTC.</param>
public readonly record struct RevisionTime(DateTimeOffset Earliest, DateTimeOffset Latest);
