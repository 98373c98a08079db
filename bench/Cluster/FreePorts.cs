using System.Net;
using System.Net.Sockets;

namespace DEngine.Bench.Cluster;

/// <summary>Ports on the loopback address that no process listens on.</summary>
internal static class FreePorts
{
    /// <summary>The range of ports to use. It is below the ephemeral range of outgoing connections.</summary>
    private const int First = 20_000, Count = 10_000;

    /// <summary>
    /// The offset of the last port that was tried. Each call continues after it, because the ports from the previous call may not be in use yet.
    /// </summary>
    private static int _last = Random.Shared.Next(Count);

    public static int[] Take(int count)
    {
        var ports = new List<int>();
        for (int i = 0; i < Count && ports.Count < count; i++)
        {
            int port = First + (Interlocked.Increment(ref _last) % Count);
            if (IsFree(port)) ports.Add(port);
        }

        return ports.Count == count ? [.. ports] : throw new IOException($"Fewer than {count} of the {Count} ports starting at {First} are free.");
    }

    private static bool IsFree(int port)
    {
        using var probe = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            probe.Bind(new IPEndPoint(IPAddress.Loopback, port));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
