namespace DEngine;

/// <summary>
/// Describes one attempt at an external call (a service's request to another system). It is passed to an <see cref="ICallHandler{TRequest, TAnswer}"/> with the
/// request.
/// </summary>
public sealed record CallAttempt
{
    /// <summary>
    /// Gets the key that the service gave the call. Pass it to the external system as an idempotency key, so that a retry has no second effect.
    /// </summary>
    public required string Key { get; init; }

    /// <summary>Gets the date and time, as recorded in the log, at which the service requested the external call.</summary>
    public DateTimeOffset Date { get; init; }

    /// <summary>
    /// Gets the attempt number, which starts at 1 and increases with each failure of this call on this node. Another node may have attempted the call before,
    /// so 1 does not mean that the call is new.
    /// </summary>
    public int Number { get; init; } = 1;
}
