namespace DEngine.Protocol.Client;

/// <summary>The limits and timeouts of a <see cref="SessionClient"/>.</summary>
internal sealed record SessionClientOptions
{
    /// <summary>
    /// The maximum number of operations in flight. It must not exceed the cluster's <c>SessionOptions.RememberedRepliesMax</c>. Further operations are queued.
    /// </summary>
    public int WindowMax { get; init; } = 1024;

    /// <summary>The maximum number of operations that are in flight or queued. Further operations fail immediately with Overloaded.</summary>
    public int OperationsMax { get; init; } = 10_000;

    /// <summary>
    /// The maximum total size in bytes of the commands that are in flight or queued. Further operations fail immediately with Overloaded, but a single command
    /// may exceed the limit.
    /// </summary>
    public long OperationBytesMax { get; init; } = 16 << 20;

    /// <summary>
    /// The delay before the first retry of a failed attempt. It doubles up to eight times this value, and further while attempts end with an unknown outcome. A
    /// new leader ends the delay early, unless several attempts had an unknown outcome.
    /// </summary>
    public TimeSpan RetryInterval { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// How long to wait for the response to the first attempt before it is considered lost. The timeout doubles with each attempt, up to eight times this
    /// value.
    /// </summary>
    public TimeSpan AttemptTimeout { get; init; } = TimeSpan.FromSeconds(3);
}
