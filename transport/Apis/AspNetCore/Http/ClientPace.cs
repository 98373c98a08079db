using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace DEngine.Server.Http;

/// <summary>Enforces a minimum data rate for a single HTTP/2 stream. A client that stalls would otherwise hold memory that others need.</summary>
internal static class ClientPace
{
    /// <summary>Returns the time allowed to transfer <paramref name="bytes"/> at the given rate, which is at least the grace period, as for HTTP/1.1.</summary>
    public static TimeSpan TimeFor(long bytes, MinDataRate rate) => TimeSpan.FromSeconds(Math.Max(bytes / rate.BytesPerSecond, rate.GracePeriod.TotalSeconds));

    /// <summary>Waits for a read or a write. If the time expires, it resets the stream, which ends the wait.</summary>
    public static async ValueTask<T> WaitAsync<T>(ValueTask<T> transfer, TimeSpan time, HttpContext context)
    {
        if (transfer.IsCompleted) return await transfer.ConfigureAwait(false);
        using CancellationTokenSource late = new(time < TimeSpan.Zero ? TimeSpan.Zero : time);

        // Disposal waits for a reset that is in progress, because the context is reused for another request.
        await using (late.Token.UnsafeRegister(static stalled => ((HttpContext)stalled!).Abort(), context).ConfigureAwait(false))
            return await transfer.ConfigureAwait(false);
    }
}
