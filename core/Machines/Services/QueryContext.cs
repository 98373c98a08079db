namespace DEngine;

#pragma warning disable RS0030 // The date comes from the log, and no clock is read.
/// <summary>What a query knows beside the state: who asks, and when. See docs/guides/services.md.</summary>
public readonly record struct QueryContext
{
    /// <summary>The user who asks, by the name that a command's context has. Null: logins are off, or the embedding application asks.</summary>
    public string? Caller { get; init; }

    /// <summary>
    /// The time that has elapsed in the cluster, on the scale of a command's <c>Time</c>. It goes on while no command comes, and is never before that of a
    /// command whose effect the query sees. Each node estimates it, so two queries may differ by a message's delay, also backwards.
    /// </summary>
    public TimeSpan Time { get; init; }

    /// <summary>The date that a command would get at <see cref="Time"/>.</summary>
    public DateTimeOffset UtcNow { get; init; }

    /// <summary>A node may apply a command after the context of a query was made, and before the query reads the state.</summary>
    internal QueryContext NotBefore(TimeSpan time) => time <= Time ? this
        : this with { Time = time, UtcNow = time - Time < DateTimeOffset.MaxValue - UtcNow ? UtcNow + (time - Time) : DateTimeOffset.MaxValue };
}
#pragma warning restore RS0030
