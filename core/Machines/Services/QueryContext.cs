namespace DEngine;

#pragma warning disable RS0030 // The date comes from the log, and no clock is read.
/// <summary>Provides a query handler with the identity of the caller and the current time. See docs/guides/services.md.</summary>
public readonly record struct QueryContext
{
    /// <summary>
    /// Gets the name of the user who sent the query, in the same form as in a command's context. The value is null if authentication is disabled, or if the
    /// application that embeds the node sent the query.
    /// </summary>
    public string? Caller { get; init; }

    /// <summary>
    /// Gets the cluster's elapsed time, on the same scale as a command's <c>Time</c>. It advances even when no commands arrive, and is never earlier than the
    /// time of a command whose effect the query sees. Each node estimates it, so two queries can disagree by the network delay, and a later query can see an
    /// earlier time.
    /// </summary>
    public TimeSpan Time { get; init; }

    /// <summary>Gets the UTC date and time that a command would see at <see cref="Time"/>.</summary>
    public DateTimeOffset UtcNow { get; init; }

    /// <summary>
    /// Returns this context, advanced to a time if it is earlier. A node may apply a command after a query's context has been created, but before the query
    /// reads the state.
    /// </summary>
    internal QueryContext NotBefore(TimeSpan time) => time <= Time ? this
        : this with { Time = time, UtcNow = time - Time < DateTimeOffset.MaxValue - UtcNow ? UtcNow + (time - Time) : DateTimeOffset.MaxValue };
}
#pragma warning restore RS0030
