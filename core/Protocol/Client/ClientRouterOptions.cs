namespace DEngine.Protocol.Client;

/// <summary>The timeouts and limits of a <see cref="ClientRouter"/>.</summary>
internal sealed record ClientRouterOptions
{
    /// <summary>Gets the options of the client's session.</summary>
    public SessionClientOptions Session { get; init; } = new();

    /// <summary>Gets the maximum number of pending reads, which must be at least 1. Further reads are rejected as overloaded.</summary>
    public int ReadsMax { get; init; } = 10_000;

    /// <summary>Gets how long a node may send nothing while requests are pending before the client switches to another.</summary>
    public TimeSpan SilenceTimeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Gets how long a node may find no leader before the client switches to another, which may be on the majority's side. A client with only one endpoint
    /// never disconnects for this reason.
    /// </summary>
    public TimeSpan LeaderlessMax { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>Gets the delay before a read that a node could not serve is retried.</summary>
    public TimeSpan ReadRetryInterval { get; init; } = TimeSpan.FromMilliseconds(25);

    /// <summary>Gets how long the client waits for an endpoint's handshake before it also dials the next endpoint.</summary>
    public TimeSpan DialStagger { get; init; } = TimeSpan.FromMilliseconds(250);

    /// <summary>Gets how long the client waits for an endpoint's handshake before it abandons that attempt.</summary>
    public TimeSpan DialTimeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>Gets the maximum number of endpoints that are dialed concurrently, which must be at least 1.</summary>
    public int DialsMax { get; init; } = 4;

    /// <summary>
    /// Gets the initial delay before the next endpoint is dialed after a failure. The delay doubles with each failure, and varies randomly by up to 50% in
    /// either direction.
    /// </summary>
    public TimeSpan RedialMin { get; init; } = TimeSpan.FromMilliseconds(20);

    /// <summary>Gets the maximum redial delay, before the random variation.</summary>
    public TimeSpan RedialMax { get; init; } = TimeSpan.FromSeconds(1);
}
