namespace DEngine.Core.Memory;

/// <summary>
/// Tracks whether a client compacts history itself, and therefore relies on nobody else doing so. Followers track this too, in case they become the leader.
/// </summary>
internal sealed class ClientCompactions
{
    /// <summary>How long a client is assumed to keep compacting after the last sign of it. It is three of Kubernetes' compaction intervals.</summary>
    public static readonly TimeSpan ActivityTimeout = TimeSpan.FromMinutes(15);

    private long _commands;
    private TimeSpan? _seenAt;

    public bool AreActive { get; private set; }

    /// <param name="commands">The number of compactions that the store has applied. A store that is restored from a snapshot starts at 0.</param>
    /// <param name="isLeftLong">
    /// Whether another leader has kept more history than this node would. After a restart, that is the only sign of a compacting client until its next
    /// compaction.
    /// </param>
    /// <param name="now">The time of the pass.</param>
    public void Tick(long commands, bool isLeftLong, TimeSpan now)
    {
        if (commands > _commands || isLeftLong) _seenAt = now;
        (_commands, AreActive) = (commands, now - _seenAt < ActivityTimeout);
    }
}
