namespace DEngine;

/// <summary>
/// Identifies transient errors, after which the same request is worth retrying. A caller that needs a different set of errors should explain why.
/// </summary>
internal static class TransientErrors
{
    /// <summary>The default delay before the next attempt.</summary>
    public static TimeSpan RetryDelay { get; } = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// Returns whether the error is transient for a read or a watch. An embedded node that has stopped stays not ready, so a retry loop with no other limit
    /// must check for that.
    /// </summary>
    public static bool IsTransientForRead(Exception error) => error is DEngineException rejection && IsTransientForRead(rejection.Code);

    /// <summary>Returns whether the error code of an HTTP response is transient for a read or a watch.</summary>
    public static bool IsTransientForRead(string? code) => code is ErrorCodes.NoLeader or ErrorCodes.NotReady or ErrorCodes.Overloaded;

    /// <summary>
    /// Returns whether the error is transient for a read whose next attempt starts at the current revision again, so that a compaction error is transient too.
    /// </summary>
    public static bool IsTransientForCurrentRead(Exception error) => IsTransientForRead(error) || error is RevisionCompactedException;

    /// <summary>Returns whether the error is transient for a write that is safe to apply twice.</summary>
    public static bool IsTransientForIdempotentWrite(Exception error) => IsTransientForRead(error) || error is UnknownOutcomeException;
}
