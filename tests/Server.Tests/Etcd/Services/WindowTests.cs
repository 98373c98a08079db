using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace DEngine.Server.Tests.Etcd.Services;

/// <summary>What a client of HTTP/2 may send ahead. A budget of 64 MiB has two wide windows.</summary>
public sealed class WindowTests : IAsyncLifetime
{
    private const int Wide = 2 << 20, Narrow = 128 << 10;

    private readonly GrpcNode _node = new() { Configure = options => options.Memory.MaxBytes = 64 << 20 };

    public Task InitializeAsync() => _node.InitializeAsync();

    public Task DisposeAsync() => _node.DisposeAsync();

    [Fact]
    public async Task Connections_get_wide_windows_while_the_budget_lasts_and_give_them_back()
    {
        using TcpClient first = new(), second = new(), third = new();
        Assert.Equal((Wide, Wide, Narrow), (await StreamWindowAsync(first), await StreamWindowAsync(second), await StreamWindowAsync(third)));
        await _node.PutAsync("on a narrow window", new string('x', 500_000));

        first.Close();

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
