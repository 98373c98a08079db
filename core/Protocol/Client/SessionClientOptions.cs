using System.ComponentModel;

namespace DEngine.Protocol.Client;

/// <summary>Limits and times of a <see cref="SessionClient"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record SessionClientOptions
{
    /// <summary>
    /// Most operations under way at once; at most <c>SessionOptions.RememberedRepliesMax</c> of the cluster. More wait their turn.
    /// </summary>
    public int WindowMax { get; init; } = 1024;

    /// <summary>Most operations under way and waiting; more are answered Overloaded at once.</summary>
    public int OperationsMax { get; init; } = 10_000;

    /// <summary>Most bytes of their commands; more are answered Overloaded at once, but for a single one.</summary>
    public long OperationBytesMax { get; init; } = 16 << 20;

    /// <summary>
    /// Wait before the first repeat of an attempt that got nowhere; doubles up to eight times this, and further while attempts end unknown. A new leader
    /// cuts it short, unless several have.
    /// </summary>
    public TimeSpan RetryInterval { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>Wait for the answer to the first attempt before it counts as lost; doubles up to eight times this.</summary>
    public TimeSpan AttemptTimeout { get; init; } = TimeSpan.FromSeconds(3);
}
