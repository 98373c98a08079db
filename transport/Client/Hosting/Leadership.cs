namespace DEngine;

/// <summary>
/// Provides the fencing token for this instance's current period as the leader. Inject this type into the constructor of a service that is registered with
/// <c>AddLeaderHostedService</c>.
/// </summary>
public sealed class Leadership
{
    internal Leadership()
    {
    }

    /// <summary>
    /// Gets the fencing token, a number below 2^53 that is greater than the token of every other instance that ran the hosted service earlier, even after a
    /// restore from a backup or an accepted data loss.
    /// </summary>
    /// <remarks>
    /// Send the token with every write to an external system, and have that system reject lower tokens. A paused process cannot be canceled in time, so only
    /// the token prevents it from making stale writes when it resumes.
    /// </remarks>
    /// <exception cref="InvalidOperationException">
    /// This object was not resolved in the scope of a service that is registered with <c>AddLeaderHostedService</c>.
    /// </exception>
    public long FencingNumber
    {
        get => field > 0 ? field : throw new InvalidOperationException("Only a service registered with AddLeaderHostedService has a fencing token.");
        internal set;
    }
}
