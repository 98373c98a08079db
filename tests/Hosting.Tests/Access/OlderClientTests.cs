using System.Threading.Channels;
using DEngine.Connection;
using DEngine.Hosting.Tests.Engine;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Hosting.Tests.Access;

/// <summary>A client of the first wire version cannot authenticate. It is rejected with statuses that it understands.</summary>
public sealed class OlderClientTests
{
    [Fact]
    public async Task A_client_of_the_first_wire_version_cannot_read_write_or_name_its_own_caller()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(1);
        long revision = await cluster.Any.Client.PutAsync("own/k", "kept");
        var responses = new ResponseReceiver();
        await using NativeConnection connection =
            await NativeConnection.ConnectAsync("127.0.0.1", cluster.PortOf(1), "", responses, new(), CancellationToken.None);
        CommandBuffer put = new KeyValueRequests(100, 100).Put("own/k"u8, "changed"u8);

        connection.TrySendCommand(1, EntryKind.RegisterSession, []);
        Assert.Equal("Applied", await responses.NextAsync());
        connection.TrySendCommand(2, EntryKind.Command, put.Fill(0, 0, 0).Span);
        Assert.Equal("Malformed", await responses.NextAsync());
        connection.TrySendCommand(3, EntryKind.Command, CallerMark.Trusted.PrependTo(put.Span).Fill(0, 0, 0).Span);
        Assert.Equal("Malformed", await responses.NextAsync());
        connection.TrySendGet(4, ReadConsistency.Eventual, "own/k"u8);
        Assert.Equal("NoStore 0", await responses.NextAsync());
        connection.TrySendScan(new ClientScan(5, ReadConsistency.Linearizable, 10), [], []);
        Assert.Equal("NoStore 0", await responses.NextAsync());

        Assert.Equal(revision, (await cluster.Any.Client.GetAsync("own/k"))?.Revision);
    }

    private sealed class ResponseReceiver : INativeReceiver
    {
        private readonly Channel<string> _responses = Channel.CreateUnbounded<string>();

        public Task<string> NextAsync() => _responses.Reader.ReadAsync().AsTask().WaitAsync(EngineCluster.WaitLimit);

        public void OnResult(in ClientResult result, ReadOnlySpan<byte> reply) => _responses.Writer.TryWrite($"{result.Status}");

        public void OnGetResult(in ClientGetResult result, ReadOnlySpan<byte> value) => _responses.Writer.TryWrite($"{result.Status} {value.Length}");

        public void OnScanResult(in ClientScanResult result, ScanRecords records) => _responses.Writer.TryWrite($"{result.Status} {result.Count}");

        public void OnClosed(NativeConnection connection, string reason) => _responses.Writer.TryWrite(reason);
    }
}
