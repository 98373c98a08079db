namespace DEngine.Server.Http;

/// <summary>
/// Drains HTTP/1.1 clients before their connections are closed. A request that races with a close has an unknown outcome, so each response first announces that
/// it is the last on its connection. Thread-safe.
/// </summary>
internal sealed class ConnectionDrain
{
    /// <summary>A client that has sent nothing for this long is idle, and notices the close before its next request.</summary>
    private const long QuietMs = 200;

    private long _requestAtMs = long.MinValue / 2;
    private volatile bool _hasBegun;

    public void OnRequest(HttpContext context)
    {
        // HTTP/2 has GOAWAY for this.
        if (HttpProtocol.IsHttp2(context.Request.Protocol)) return;
        if (Environment.TickCount64 is var now && now != Volatile.Read(ref _requestAtMs)) Volatile.Write(ref _requestAtMs, now);
        if (_hasBegun) context.Response.Headers.Connection = "close";
    }

    /// <summary>
    /// Starts draining, and completes when requests have stopped arriving. The port no longer accepts connections by then, so each connection brings at most
    /// one more request.
    /// </summary>
    public async Task DrainAsync(CancellationToken cancellationToken)
    {
        _hasBegun = true;
        while (Volatile.Read(ref _requestAtMs) + QuietMs - Environment.TickCount64 is > 0 and var leftMs && !cancellationToken.IsCancellationRequested)
            await Task.Delay(TimeSpan.FromMilliseconds(leftMs), CancellationToken.None).ConfigureAwait(false);
    }
}
