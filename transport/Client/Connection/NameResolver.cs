using System.Diagnostics;
using System.Net;
using DEngine.Threads;

namespace DEngine.Connection;

/// <summary>
/// Looks names up. A look-up goes on when its caller gives up, and the next caller joins it: while a name server is down, each look-up takes longer than
/// an attempt to connect may. Any thread.
/// </summary>
/// <param name="lookUp">Asks the system, and may block.</param>
internal sealed class NameResolver(Func<string, IPAddress[]> lookUp)
{
    /// <summary>Only the answer of a look-up that took this long is kept. Other names are asked for each time, so a new address counts at once.</summary>
    private static readonly TimeSpan SlowTime = TimeSpan.FromMilliseconds(400);

    /// <summary>Longer than any pause between two attempts to connect.</summary>
    private static readonly TimeSpan KeepTime = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Task<IPAddress[]>> _lookups = [];

    public static NameResolver Default { get; } = new(Dns.GetHostAddresses);

    /// <summary>The addresses of a name, or the one address that the text is. Wait for it with a timeout: it cannot be cancelled.</summary>
    /// <exception cref="System.Net.Sockets.SocketException">The name cannot be resolved.</exception>
    public Task<IPAddress[]> ResolveAsync(string host)
    {
        if (IPAddress.TryParse(host, out IPAddress? address)) return Task.FromResult<IPAddress[]>([address]);
        lock (_gate)
        {
            if (_lookups.TryGetValue(host, out Task<IPAddress[]>? known)) return known;

            // On its own thread: the framework's asynchronous call blocks a thread of the pool, which all sockets need.
            Task<IPAddress[]> lookup = OwnThread.RunAsync(() => lookUp(host));
            _lookups.Add(host, lookup);
            _ = ForgetAsync(host, lookup);
            return lookup;
        }
    }

    /// <summary>Whether a look-up of this name has not been answered yet.</summary>
    public bool IsPending(string host)
    {
        lock (_gate) return _lookups.GetValueOrDefault(host) is { IsCompleted: false };
    }

    private async Call<bool> ForgetAsync(string host, Task lookup)
    {
        long start = Stopwatch.GetTimestamp();
        if (await Call.After(lookup) && Stopwatch.GetElapsedTime(start) >= SlowTime) await Call.After(Task.Delay(KeepTime, TimerThread.Shared));
        lock (_gate) return _lookups.Remove(host);
    }
}
