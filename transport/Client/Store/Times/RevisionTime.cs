namespace DEngine;

/// <summary>
/// When a revision was made, by the cluster's date: at one of these two times, or between them. They lie within one second for at least the last hour, and
/// within a minute, an hour or a day for older revisions.
/// </summary>
/// <param name="Earliest">In UTC.</param>
/// <param name="Latest">In UTC.</param>
public readonly record struct RevisionTime(DateTimeOffset Earliest, DateTimeOffset Latest);
