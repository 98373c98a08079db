using System.Diagnostics;
using System.Net;
using DEngine.Threads;

namespace DEngine.Connection;

/// <summary>
/// Resolves host names. A lookup continues when its caller gives up, and the next caller joins it, because while a name server is down, each lookup takes
/// longer than a connection attempt may. Thread-safe.
/// </summary>
/// <param name="lookUp">Queries the operating system, and may block.</param>
internal sealed class NameResolver(Func<string, IPAddress[]> lookUp)
{
    /// <summary>
    /// A result is cached only if its lookup took at least this long. Other names are resolved every time, so that a new address takes effect immediately.
    /// </summary>
    private static readonly TimeSpan SlowTime = TimeSpan.FromMilliseconds(400);

    /// <summary>How long a result is cached. It is longer than any delay between two connection attempts.</summary>
    private static readonly TimeSpan KeepTime = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Task<IPAddress[]>> _lookups = [];

    public static NameResolver Default { get; } = new(Dns.GetHostAddresses);

    /// <summary>
    /// Returns the addresses of a host name, or the address itself if the text is an IP address. The task cannot be canceled, so wait for it with a timeout.
    /// </summary>
    /// <exception cref="System.Net.Sockets.SocketException">The name cannot be resolved.</exception>
    public Task<IPAddress[]> ResolveAsync(string host)
    {
        if (IPAddress.TryParse(host, out IPAddress? address)) return Task.FromResult<IPAddress[]>([address]);
        lock (_gate)
        {
            if (_lookups.TryGetValue(host, out Task<IPAddress[]>? known)) return known;

            // Use a dedicated thread, because .NET's asynchronous lookup blocks a thread of the pool, which all sockets depend on.
            Task<IPAddress[]> lookup = DedicatedThread.RunAsync(() => lookUp(host));
            _lookups.Add(host, lookup);
            _ = ForgetAsync(host, lookup);
            return lookup;
        }
    }

    /// <summary>Returns whether a lookup of this name is still in progress.</summary>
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
