using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace DEngine.Server.Tests.Cancellation;

/// <summary>One request on its own connection, whose client leaves at an exact byte of the response. No library lets a client do that.</summary>
internal sealed class RawCall : IDisposable
{
    /// <summary>RFC 9113, sections 4.1, 6 and 7.</summary>
    private const byte Data = 0, Headers = 1, Reset = 3, Settings = 4, WindowUpdate =
        8, EndStream = 1, EndHeaders = 4, InitialWindowSize = 4, Cancel = 8, FrameHeadBytes = 9;

    private readonly NetworkStream _stream;
    private readonly CancellationTokenSource _deadline = new(Waiting.Limit);

    private RawCall(Socket socket) => _stream = new NetworkStream(socket, ownsSocket: true);

    public static async Task<RawCall> ConnectAsync(string address)
    {
        Socket socket = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(IPEndPoint.Parse(address));
        return new RawCall(socket);
    }

    /// <summary>Sends an HTTP/1.1 request, and reads the given number of bytes of its response. Without a body it is a GET.</summary>
    public async Task BeginHttp1Async(string path, byte[] body, int responseBytes)
    {
        await SendAsync([.. Encoding.ASCII.GetBytes($"{MethodOf(body)} {path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {body.Length}\r\n\r\n"), .. body]);
        await ReadAsync(responseBytes);
    }

    /// <summary>Sends an HTTP/2 request, and reads the given number of bytes of its response. Flow control lets the node send no more.</summary>
    public async Task BeginHttp2Async(string path, byte[] body, int responseBytes, bool isGrpc = false)
    {
        (string Name, string Value)[] fields =
        [
            (":method", MethodOf(body)), (":scheme", "http"), (":path", path), (":authority", "node"),
            ("content-type", isGrpc ? "application/grpc" : "application/json"),
        ];
        await SendAsync(
        [
            .. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8,
            .. Frame(Settings, 0, stream: 0, [0, InitialWindowSize, .. Number(responseBytes)]),
            .. Frame(WindowUpdate, 0, stream: 0, Number(responseBytes + 1)),
            .. Frame(Headers, EndHeaders, stream: 1, [.. fields.SelectMany(field => (byte[])[0, .. Text(field.Name), .. Text(field.Value)])]),
            .. Frame(Data, EndStream, stream: 1, isGrpc ? [0, .. Number(body.Length), .. body] : body),
        ]);
        for (int left = responseBytes; left > 0;)
        {
            byte[] head = await ReadAsync(FrameHeadBytes);
            byte[] payload = await ReadAsync(BinaryPrimitives.ReadInt32BigEndian(head) >> 8);
            Assert.False(head[3] == Reset || (head[3] is Data or Headers && (head[4] & EndStream) != 0), $"The answer of {path} has ended {left} bytes early.");
            if (head[3] == Data) left -= payload.Length;
        }

        static byte[] Text(string text) => [(byte)text.Length, .. Encoding.ASCII.GetBytes(text)];
    }

    /// <summary>Cancels the HTTP/2 request, and keeps its connection.</summary>
    public Task ResetAsync() => SendAsync(Frame(Reset, 0, stream: 1, Number(Cancel)));

    /// <summary>Breaks the connection, as the end of a process does.</summary>
    public void Break() => _stream.Socket.Close(timeout: 0);

    public void Dispose()
    {
        _stream.Dispose();
        _deadline.Dispose();
    }

    private static string MethodOf(byte[] body) => body.Length == 0 ? "GET" : "POST";

    private static byte[] Number(int value) => [(byte)(value >> 24), (byte)(value >> 16), (byte)(value >> 8), (byte)value];

    private static byte[] Frame(byte type, byte flags, int stream, byte[] payload) =>
        [.. Number(payload.Length)[1..], type, flags, .. Number(stream), .. payload];

    private Task SendAsync(byte[] bytes) => _stream.WriteAsync(bytes, _deadline.Token).AsTask();

    private async Task<byte[]> ReadAsync(int count)
    {
        byte[] bytes = new byte[count];
        await _stream.ReadExactlyAsync(bytes, _deadline.Token);
        return bytes;
    }
}
