using System.Net.Sockets;
using System.Runtime.CompilerServices;
using DEngine.Runtime.Polling;

namespace DEngine.Network.Limits;

/// <summary>Closes a connection from outside the code that serves it. Thread-safe.</summary>
internal static class Eviction
{
    private static readonly ConditionalWeakTable<Socket, Action> Aborts = [];

    /// <summary>
    /// Lets the HTTP server close a socket that it has taken over. It logs a warning for every socket that is disposed of without its knowledge.
    /// </summary>
    /// <param name="socket">The socket.</param>
    /// <param name="abort">Aborts the server's connection.</param>
    /// <param name="closed">Releases <paramref name="abort"/>, because a closed socket can stay referenced for a long time.</param>
    public static void Register(Socket socket, Action abort, CancellationToken closed)
    {
        Aborts.AddOrUpdate(socket, abort);
        _ = closed.UnsafeRegister(static state => Aborts.Remove((Socket)state!), socket);
    }

    public static void Close(Socket socket)
    {
        if (Aborts.TryGetValue(socket, out Action? abort)) abort();
        PolledStream.Close(socket);
    }
}
