namespace DEngine.Core.StateMachine.Sessions;

/// <summary>
/// The limits of the session table. They determine which commands are applied, so they are part of the replicated state: every node in a cluster must use the
/// same values, and they must not change while the cluster has sessions.
/// </summary>
internal sealed record SessionOptions
{
    /// <summary>
    /// Gets the maximum number of sessions, which must be at least 1. Opening one more evicts the session whose last command was applied longest ago.
    /// </summary>
    public int SessionsMax { get; init; } = 10_000;

    /// <summary>
    /// Gets the maximum number of replies that a session remembers, from 1 to 1,048,576. A client may have this many sequence numbers in flight, counted from
    /// the first that it has not acknowledged. A higher sequence number gets <see cref="ApplyStatus.SessionWindowExceeded"/>. In the worst case, the table
    /// needs this number times <see cref="SessionsMax"/> slots, each with 24 bytes and a reply. A session allocates slots for the most commands that it has had
    /// in flight, rounded up to a power of two.
    /// </summary>
    public int RememberedRepliesMax { get; init; } = 1_024;

    /// <summary>The approximate size of a snapshot piece that contains sessions, in bytes. The minimum is 1.</summary>
    internal int PieceBytes { get; init; } = 64 << 10;

    internal void Validate()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(SessionsMax, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(RememberedRepliesMax, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(RememberedRepliesMax, 1 << 20);
    }
}
