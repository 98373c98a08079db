using System.Net;
using System.Net.Sockets;

namespace DEngine.Server.Tests;

internal static class FreePorts
{
    /// <summary>The ports are below the ephemeral range, so that no outgoing connection takes a node's port while the node is down.</summary>
    private const int First = 20_000, Count = 10_000;

    private static int _last = Random.Shared.Next(Count);

    /// <summary>Returns ports that were free a moment ago. None is returned twice, because it may belong to another test's stopped node.</summary>
    public static int[] Take(int count)
    {
        List<int> ports = [];
        for (int i = 0; i < Count && ports.Count < count; i++)
        {
            int port = First + (Interlocked.Increment(ref _last) % Count);
            if (IsFree(port)) ports.Add(port);
        }
        return ports.Count == count ? [.. ports] : throw new IOException($"fewer than {count} of {Count} ports from {First} on are free");
    }

    private static bool IsFree(int port)
    {
        using Socket probe = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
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
