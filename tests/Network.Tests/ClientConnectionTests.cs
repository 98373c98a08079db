using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Sockets;
using DEngine.Connection;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Clients;
using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Bodies;
using DEngine.Protocol.Wire.Greeting;
using DEngine.Runtime.Tests;
using DEngine.Runtime.Tests.EventLoop;
using DEngine.Storage;

namespace DEngine.Network.Tests;

public sealed class ClientConnectionTests
{
    /// <summary>
    /// One task writes responses and another reads requests. When the first ends, no more requests may be accepted, because they would get no
    /// response.
    /// </summary>
    [Fact]
    public async Task A_corrupt_value_fails_only_its_read_and_an_unexpected_exception_closes_the_connection()
    {
        await using var alone = new LoopAlone(new MemoryLog());
        Assert.Equal(OperationOutcome.Applied, await alone.PutAsync("a", "1"));
        var observer = new Observer();
        Socket listener = TcpPort.Listen(new IPEndPoint(IPAddress.Loopback, 0));
        int number = ((IPEndPoint)listener.LocalEndPoint!).Port;
        await using var port = new TcpPort(listener, new TcpPortServices
        {
            Identity = new HandshakeIdentity { ClusterId = "test", Node = new NodeId(1) },
            Clients = new ClientServices(alone.Loop, new BrokenStore(), (_, _) => true, asked => asked),
            Observer = observer,
            OnFatal = alone.Fatal.Enqueue,
            OnPeerSeen = (_, _) => { },
        }, new TransportOptions());
        port.Start();
        var client = new Client();
        await using NativeConnection connection =
            await NativeConnection.ConnectAsync("127.0.0.1", number, "test", client, new TransportOptions(), CancellationToken.None);
        Assert.True(connection.TrySendGet(1, ReadConsistency.Eventual, "a"u8));
        Assert.Equal(ReadStatus.Unreadable, await client.Read.Task.WaitAsync(TestWait.Long));
        Assert.True(connection.TrySendScan(new ClientScan(2, ReadConsistency.Eventual, 1), "a"u8, default));
        await client.Closed.Task.WaitAsync(TestWait.Long);
        await TestWait.UntilAsync(() => !observer.Failures.IsEmpty);
        Assert.Contains("a mistake", Assert.Single(observer.Failures).Message, StringComparison.Ordinal);
        Assert.Equal(OperationOutcome.Applied, await alone.PutAsync("b", "2"));
    }

    private sealed class BrokenStore : IKeyValueReader
    {
        public bool TryGet(ReadOnlySpan<byte> key, [NotNullWhen(true)] out KeyValueRecord? record) => throw new IOException("the store's disk");

        public KeyValueScan Scan(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> after, int limit, long bytesMax, IList<KeyValueRecord> output) =>
            throw new InvalidOperationException("a mistake");
    }

    private sealed class Client : INativeReceiver
    {
        public TaskCompletionSource Closed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource<ReadStatus> Read { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void OnResult(in ClientResult result, ReadOnlySpan<byte> reply)
        {
        }

        public void OnGetResult(in ClientGetResult result, ReadOnlySpan<byte> value) => Read.SetResult(result.Status);

        public void OnScanResult(in ClientScanResult result, ScanRecords records)
        {
        }

        public void OnClosed(NativeConnection connection, string reason) => Closed.SetResult();
    }

    private sealed class Observer : ITransportObserver
    {
        public ConcurrentQueue<Exception> Failures { get; } = new();

        public void OnPeerConnected(NodeId peer, string address)
        {
        }

        public void OnPeerLost(NodeId peer, string address, string reason)
        {
        }

        public void OnPeerRefuses(NodeId peer, string address, ServerHello answer)
        {
        }

        public void OnConnectionRefused(string source, string reason, int more)
        {
        }

        public void OnPeerTwice(NodeId peer, string source)
        {
        }

        public void OnConnectionFailed(string source, Exception fault) => Failures.Enqueue(fault);

        public void OnListenerTrouble(string reason)
        {
        }
    }
}
