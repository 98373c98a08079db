using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Services;

/// <summary>How many idempotency keys a service remembers, and how long. Feature level 0.4 fixes this, for all replicas must forget alike.</summary>
/// <param name="BytesMax">Of all keys with their replies.</param>
/// <param name="AgeMax">A key is kept for so long, unless younger ones need its room.</param>
/// <param name="AgeMin">No key is forgotten earlier, so a retry is safe under any load. New keys are refused instead.</param>
internal sealed record IdempotencyBounds(int BytesMax, TimeSpan AgeMax, TimeSpan AgeMin)
{
    public static IdempotencyBounds Usual { get; } = new(32 << 20, TimeSpan.FromHours(24), TimeSpan.FromMinutes(1));

    /// <summary>The bounds of a simulated run.</summary>
    public static IdempotencyBounds Within(StepLimits limits)
    {
        int ageMsMin = limits.Of(StepLimit.IdempotencyMsMin, (int)Usual.AgeMin.TotalMilliseconds);
        int ageMsMax = Math.Max(ageMsMin, limits.Of(StepLimit.IdempotencyMsMax, (int)Usual.AgeMax.TotalMilliseconds));
        return new(limits.Of(StepLimit.IdempotencyBytes, Usual.BytesMax), TimeSpan.FromMilliseconds(ageMsMax), TimeSpan.FromMilliseconds(ageMsMin));
    }
}
