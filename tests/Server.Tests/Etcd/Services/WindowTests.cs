using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace DEngine.Server.Tests.Etcd.Services;

/// <summary>HTTP/2 flow-control windows. A budget of 128 MiB has 16 wide windows of 1 MiB, and a stream may use half of one.</summary>
public sealed class WindowTests : IAsyncLifetime
{
    private const int Wide = 512 << 10, Narrow = 128 << 10;

    private readonly GrpcNode _node = new() { Configure = options => options.Memory.MaxBytes = 128 << 20 };

    private readonly TcpClient[] _clients = [.. Enumerable.Range(0, 17).Select(_ => new TcpClient())];

    public Task InitializeAsync() => _node.InitializeAsync();

    public Task DisposeAsync()
    {
        foreach (TcpClient client in _clients) client.Dispose();
        return _node.DisposeAsync();
    }

    [Fact]
    public async Task Connections_get_wide_windows_while_the_budget_lasts_and_release_them_on_close()
    {
        foreach (TcpClient client in _clients) Assert.Equal(client == _clients[16] ? Narrow : Wide, await StreamWindowAsync(client));
        await _node.PutAsync("on a narrow window", new string('x', 500_000));

        _clients[0].Close();

        await Waiting.UntilAsync(async () =>
        {
            using TcpClient next = new();
            return await StreamWindowAsync(next) == Wide;
        });
    }

    /// <summary>Sends the preface and empty settings, and finds SETTINGS_INITIAL_WINDOW_SIZE in the node's (RFC 9113, sections 3.4 and 6.5).</summary>
    private async Task<int> StreamWindowAsync(TcpClient client)
    {
        await client.ConnectAsync(IPEndPoint.Parse(_node.Channel.Target));
        NetworkStream stream = client.GetStream();
        await stream.WriteAsync((byte[])[.. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8, 0, 0, 0, 4, 0, 0, 0, 0, 0]);
        byte[] head = new byte[9];
        await stream.ReadExactlyAsync(head);
        byte[] settings = new byte[head[2]];
        await stream.ReadExactlyAsync(settings);
        return BinaryPrimitives.ReadInt32BigEndian(settings.Chunk(6).Single(setting => setting[1] == 4).AsSpan(2));
    }
}
