using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// Limits how many idempotency keys a service remembers, and for how long. The limits are fixed by feature level 0.4, because all replicas must forget the same
/// keys.
/// </summary>
/// <param name="BytesMax">The maximum total size of all keys and their replies.</param>
/// <param name="AgeMax">How long a key is kept. Its reply is evicted earlier if the space is needed, and below feature level 0.9, so is the key.</param>
/// <param name="AgeMin">
/// The minimum time for which a key is kept, so that a retry is safe under any load. New keys are rejected rather than evicting a younger key.
/// </param>
internal sealed record IdempotencyBounds(int BytesMax, TimeSpan AgeMax, TimeSpan AgeMin)
{
    public static IdempotencyBounds Default { get; } = new(32 << 20, TimeSpan.FromHours(24), TimeSpan.FromMinutes(1));

    /// <summary>
    /// The maximum number of <see cref="EvictedKeys"/>, which feature level 0.9 fixes. One owner may use three quarters of it, which is enough for 100 keys
    /// per second around the clock.
    /// </summary>
    public long EvictedMax { get; init; } = 12_000_000;

    /// <summary>The bounds of a simulated run. Few evicted keys are allowed only if they expire soon, because new keys are rejected until then.</summary>
    public static IdempotencyBounds Within(StepLimits limits)
    {
        int ageMsMin = limits.Of(StepLimit.IdempotencyMsMin, (int)Default.AgeMin.TotalMilliseconds);
        int ageMsMax = Math.Max(ageMsMin, limits.Of(StepLimit.IdempotencyMsMax, (int)Default.AgeMax.TotalMilliseconds));
        int bytesMax = limits.Of(StepLimit.IdempotencyBytes, Default.BytesMax);
        var bounds = new IdempotencyBounds(bytesMax, TimeSpan.FromMilliseconds(ageMsMax), TimeSpan.FromMilliseconds(ageMsMin));
        return bounds.AgeMax < Default.AgeMin ? bounds with { EvictedMax = bytesMax / 64 } : bounds;
    }
}
