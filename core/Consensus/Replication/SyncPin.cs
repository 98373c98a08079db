namespace DEngine.Core.Replication;

/// <summary>What a leader keeps for the peers that catch up. The node's limits of memory and disk go before it.</summary>
/// <param name="Index">The log keeps the entries after this one; <see cref="long.MaxValue"/>: no peer catches up.</param>
/// <param name="IsAdvancing">Such a peer makes progress, so the log may grow, and routine saves wait: they would delete the file that it is sent.</param>
internal readonly record struct SyncPin(long Index, bool IsAdvancing)
{
    public static SyncPin None { get; } = new(long.MaxValue, IsAdvancing: false);

    /// <summary>The pin that keeps what either of two pins keeps.</summary>
    public SyncPin Join(SyncPin other) => new(Math.Min(Index, other.Index), IsAdvancing || other.IsAdvancing);
}
