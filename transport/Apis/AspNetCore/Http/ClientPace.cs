using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace DEngine.Server.Http;

/// <summary>A least rate for one stream of HTTP/2. A client that stalls would otherwise keep memory that others need.</summary>
internal static class ClientPace
{
    /// <summary>As for HTTP/1.1: the time of so many bytes at the rate, and at least the grace period.</summary>
    public static TimeSpan TimeFor(long bytes, MinDataRate rate) => TimeSpan.FromSeconds(Math.Max(bytes / rate.BytesPerSecond, rate.GracePeriod.TotalSeconds));

    /// <summary>Waits for a read or a write, and resets its stream when the time is up. That ends the wait.</summary>
    public static async ValueTask<T> WaitAsync<T>(ValueTask<T> transfer, TimeSpan time, HttpContext context)
    {
        if (transfer.IsCompleted) return await transfer.ConfigureAwait(false);
        using CancellationTokenSource late = new(time < TimeSpan.Zero ? TimeSpan.Zero : time);

        // Disposal waits for a reset that is under way: the context is used again for another request.
        await using (late.Token.UnsafeRegister(static stalled => ((HttpContext)stalled!).Abort(), context).ConfigureAwait(false))
            return await transfer.ConfigureAwait(false);
    }
}
