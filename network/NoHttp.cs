using System.Net.Sockets;
using System.Text;

namespace DEngine.Network;

/// <summary>What curl and the command line are told by a node that has no HTTP API.</summary>
internal static class NoHttp
{
    private const string Body = "{\"error\":\"invalid_request\",\"message\":\"This node runs inside an application and has no HTTP API. Nothing was done. "
        + "Call the method of EmbeddedEngine there, such as GetStatusAsync or ReplaceMemberAsync (docs/embedding.md).\"}\n";

    private static readonly byte[] Answer = Encoding.ASCII.GetBytes(
        $"HTTP/1.1 400 Bad Request\r\nContent-Type: application/json\r\nContent-Length: {Body.Length}\r\nConnection: close\r\n\r\n{Body}");

    /// <summary>Reads the request to its end: a socket that is closed with unread bytes is reset, and the answer lost.</summary>
    public static async Task AnswerAsync(Socket socket, Memory<byte> buffer, CancellationToken deadline)
    {
        await socket.SendAsync(Answer, deadline).ConfigureAwait(false);
        socket.Shutdown(SocketShutdown.Send);
        for (int read = 1; read > 0;) read = await socket.ReceiveAsync(buffer, deadline).ConfigureAwait(false);
    }
}
