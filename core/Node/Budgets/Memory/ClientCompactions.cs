namespace DEngine.Core.Memory;

/// <summary>Whether a client compacts history for itself, and so counts on nobody else doing it. Followers keep track too, for when they lead.</summary>
internal sealed class ClientCompactions
{
    /// <summary>Three of Kubernetes' intervals.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(15);

    private long _commands;
    private TimeSpan? _seenAt;

    public bool AreGoingOn { get; private set; }

    /// <param name="commands">The compactions that the store has applied; a store from a snapshot begins at 0.</param>
    /// <param name="isLeftLong">Another leader has kept more history than this node would. After a restart that is the only sign until the next compaction.</param>
    /// <param name="now">The instant of the pass.</param>
    public void Tick(long commands, bool isLeftLong, TimeSpan now)
    {
        if (commands > _commands || isLeftLong) _seenAt = now;
        (_commands, AreGoingOn) = (commands, now - _seenAt < Patience);
    }
}
