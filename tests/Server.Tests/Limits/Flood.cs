using System.Net;
using System.Net.Sockets;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Frames;
using DEngine.Protocol.Wire.Greeting;

namespace DEngine.Server.Tests.Limits;

/// <summary>The xUnit collection of the tests that need the machine to themselves. They run one at a time.</summary>
[CollectionDefinition(nameof(Flood), DisableParallelization = true)]
public sealed class OneAtATime;

/// <summary>
/// Floods a node with connections. Each sends some initial bytes, its opening, and then nothing or one byte a second. Each reconnects a second
/// after it is closed.
/// </summary>
internal sealed class Flood : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Task> _running = [];

    /// <summary>Whether <c>make limits</c> is running. The regular suite runs the same tests at a smaller size.</summary>
    public static bool IsFullSize => TestSize.IsFull;

    /// <summary>Completes when each connection has been made once.</summary>
    public static async Task<Flood> StartAsync(string address, int count, Func<int, byte[]> opening, bool trickles = false)
    {
        Flood flood = new();
        foreach (int[] some in Enumerable.Range(0, count).Chunk(200))
        {
            await Task.WhenAll(some.Select(number =>
            {
                TaskCompletionSource made = new(TaskCreationOptions.RunContinuationsAsynchronously);
                flood._running.Add(flood.RunAsync(IPEndPoint.Parse(address), opening(number), trickles, made));
                return made.Task;
            }));
        }
        return flood;
    }

    /// <summary>Builds the handshake of a node, or of a native client if the id is 0.</summary>
    public static byte[] Hello(int node)
    {
        byte[] bytes = new byte[Handshake.HelloBytesMax];
        return bytes[..Handshake.Write(bytes, new ClientHello
        {
            VersionMin = Handshake.WireVersion,
            VersionMax = Handshake.WireVersion,
            Role = node == 0 ? ConnectionRole.Client : ConnectionRole.Peer,
            ClusterId = "dengine",
            Sender = new NodeId((uint)node),
            Target = NodeId.None,
            FrameBytesMax = FrameFormat.ClientFrameBytesMax,
        })];
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_running);
        _stop.Dispose();
    }

    private async Task RunAsync(IPEndPoint address, byte[] opening, bool trickles, TaskCompletionSource made)
    {
        byte[] buffer = new byte[512];
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                using Socket socket = new(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { LingerState = new LingerOption(true, 0) };
                await socket.ConnectAsync(address, _stop.Token).ConfigureAwait(false);
                await socket.SendAsync(opening, _stop.Token).ConfigureAwait(false);
                made.TrySetResult();
                for (; trickles; await Task.Delay(1000, _stop.Token).ConfigureAwait(false)) socket.Send(" "u8);
                for (int read = 1; read > 0;) read = await socket.ReceiveAsync(buffer, _stop.Token).ConfigureAwait(false);
            }
            catch (Exception e) when (e is SocketException or OperationCanceledException)
            {
                made.TrySetResult();
            }
            await Task.Delay(1000, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
