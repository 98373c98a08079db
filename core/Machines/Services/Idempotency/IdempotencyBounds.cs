using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// Limits how many idempotency keys a service remembers, and for how long. The limits are fixed by feature level 0.4, because all replicas must forget the same
/// keys.
/// </summary>
/// <param name="BytesMax">The maximum total size of all keys and their replies.</param>
/// <param name="AgeMax">How long a key is kept, unless its space is needed for newer keys.</param>
/// <param name="AgeMin">
/// The minimum time for which a key is kept, so that a retry is safe under any load. New keys are rejected rather than evicting a younger key.
/// </param>
internal sealed record IdempotencyBounds(int BytesMax, TimeSpan AgeMax, TimeSpan AgeMin)
{
    public static IdempotencyBounds Default { get; } = new(32 << 20, TimeSpan.FromHours(24), TimeSpan.FromMinutes(1));

    /// <summary>The bounds of a simulated run.</summary>
    public static IdempotencyBounds Within(StepLimits limits)
    {
        int ageMsMin = limits.Of(StepLimit.IdempotencyMsMin, (int)Default.AgeMin.TotalMilliseconds);
        int ageMsMax = Math.Max(ageMsMin, limits.Of(StepLimit.IdempotencyMsMax, (int)Default.AgeMax.TotalMilliseconds));
        return new(limits.Of(StepLimit.IdempotencyBytes, Default.BytesMax), TimeSpan.FromMilliseconds(ageMsMax), TimeSpan.FromMilliseconds(ageMsMin));
    }
}
