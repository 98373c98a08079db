using System.Text;
using DEngine.Etcd.Rpc.Rust;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Command = DEngine.Etcd.Rpc.Rust.ClientWriteRequest.Types.Command;
using Kind = DEngine.Etcd.Rpc.Rust.WatchResponse.Types.Kind;

namespace DEngine.Server.Tests.Etcd.Admin;

/// <summary>The gRPC services of the Rust library d-engine.</summary>
public sealed class RustClientTests(GatewayNode node) : IClassFixture<GatewayNode>, IDisposable
{
    private readonly GrpcChannel _channel = GrpcChannel.ForAddress(
        $"http://{node.Address}", new() { HttpHandler = new SocketsHttpHandler { UseProxy = false }, DisposeHttpClient = true });

    private RaftClientService.RaftClientServiceClient Client => new(_channel);

    private static DateTime Deadline => DateTime.UtcNow + GatewayClient.WaitLimit;

    public void Dispose() => _channel.Dispose();

    /// <summary>
    /// The messages are written as raw bytes, because a wrong field number in our .proto would go unnoticed if both sides used it. The request is
    /// compressed, as d-engine's client does.
    /// </summary>
    [Fact]
    public async Task A_write_and_a_read_have_the_bytes_that_d_engine_clients_send_and_expect()
    {
        Assert.Equal("12020801", await CallAsync("HandleClientWrite", "0807" + "1208" + "0A06" + "0A016B" + "120176"));
        Assert.Equal("1A08" + "0A06" + "0A016B" + "120176", await CallAsync("HandleClientRead", "0807" + "12016B" + "12013F" + "1801"));

        async Task<string> CallAsync(string name, string request)
        {
            Marshaller<string> hex = Marshallers.Create(Convert.FromHexString, bytes => Convert.ToHexString(bytes));
            Method<string, string> method = new(MethodType.Unary, "d_engine.client.RaftClientService", name, hex, hex);
            return await _channel.CreateCallInvoker().AsyncUnaryCall(method, null, new([new("grpc-internal-encoding-request", "gzip")], Deadline), request);
        }
    }

    [Fact]
    public async Task A_swap_distinguishes_an_absent_key_from_an_empty_value()
    {
        Assert.False(await SucceedsAsync(new() { CompareAndSwap = new() { Key = Of("swap"), ExpectedValue = ByteString.Empty } }));
        Assert.True(await SucceedsAsync(new() { CompareAndSwap = new() { Key = Of("swap") } }));
        Assert.False(await SucceedsAsync(new() { CompareAndSwap = new() { Key = Of("swap") } }));
        Assert.True(await SucceedsAsync(new() { CompareAndSwap = new() { Key = Of("swap"), ExpectedValue = ByteString.Empty, NewValue = Of("1") } }));
    }

    [Fact]
    public async Task A_swap_keeps_the_time_to_live()
    {
        Assert.True(await SucceedsAsync(new() { Insert = new() { Key = Of("brief"), Value = Of("1"), TtlSecs = 600 } }));
        await using DEngineClient native = DEngineClient.Connect(node.Address);
        long lease = (await native.GetAsync("brief"))!.Value.Lease;

        Assert.True(await SucceedsAsync(new() { CompareAndSwap = new() { Key = Of("brief"), ExpectedValue = Of("1"), NewValue = Of("2") } }));

        KeyValueEntry swapped = (await native.GetAsync("brief"))!.Value;
        Assert.Equal((2, lease, true), (swapped.Version, swapped.Lease, lease != 0));
    }

    [Fact]
    public async Task A_request_that_cannot_succeed_is_rejected_with_an_error_code_in_the_response()
    {
        foreach (Command? command in (Command?[])[null, new() { Insert = new() }, new() { Insert = new() { Key = Of("long"), TtlSecs = ulong.MaxValue } }])
        {
            ClientResponse response = await Client.HandleClientWriteAsync(new() { Command = command }, deadline: Deadline);
            Assert.Equal((ErrorCode.InvalidRequest, true), (response.Error, response.Metadata.DebugMessage.Length > 0));
        }
    }

    [Fact]
    public async Task A_read_and_a_scan_are_not_bound_by_the_size_of_a_transaction_or_a_page()
    {
        string[] keys = [.. Enumerable.Range(0, 10_100).Select(number => $"/many/{number:d5}")];
        long[] revisions = await Task.WhenAll(
            keys.Chunk(128).Select(async some => (await node.Engine.Client.CommitAsync(Txn.Do(some.Select(key => Txn.Put(key, "v"))))).Revision));

        ScanResponse scan = await Client.HandleClientScanAsync(new() { Prefix = Of("/many/") }, deadline: Deadline);
        ClientResponse read = await Client.HandleClientReadAsync(new() { Keys = { keys[..300].Select(Of) } }, deadline: Deadline);

        Assert.Equal(keys, scan.Entries.Select(entry => entry.Key.ToStringUtf8()));
        Assert.True(scan.Revision >= (ulong)revisions.Max());
        Assert.Equal(keys[..300], read.ReadData.Results.Select(entry => entry.Key.ToStringUtf8()));
    }

    [Fact]
    public async Task A_watch_has_started_when_its_headers_arrive_and_sees_a_key_expire()
    {
        using AsyncServerStreamingCall<WatchResponse> watch = Client.Watch(new() { Key = Of("/seen/"), Prefix = true, PrevKv = true }, deadline: Deadline);
        _ = await watch.ResponseHeadersAsync;

        Assert.True(await SucceedsAsync(new() { Insert = new() { Key = Of("/seen/a"), Value = Of("1"), TtlSecs = 1 } }));

        WatchResponse[] events = await watch.ResponseStream.ReadAllAsync().Where(seen => seen.EventType != Kind.Progress).Take(2).ToArrayAsync();
        Assert.Equal([(Kind.Put, "1", ""), (Kind.Delete, "", "1")],
            events.Select(seen => (seen.EventType, seen.Value.ToStringUtf8(), seen.PrevValue.ToStringUtf8())));
        Assert.True(events[0].Revision < events[1].Revision);
    }

    [Fact]
    public async Task A_client_finds_the_leader_and_the_members()
    {
        ClusterMembership cluster = await new ClusterManagementService.ClusterManagementServiceClient(_channel)
            .GetClusterMetadataAsync(new(), deadline: Deadline);
        using AsyncServerStreamingCall<MembershipSnapshot> members = Client.WatchMembership(new(), deadline: Deadline);

        NodeMeta leader = Assert.Single(cluster.Nodes);
        Assert.Equal((1u, 1u, node.Address, 3, 3), (cluster.CurrentLeaderId, leader.Id, leader.Address, (int)leader.Role, (int)leader.Status));
        Assert.Equal([1u], (await members.ResponseStream.ReadAllAsync().FirstAsync()).Members);
    }

    private static ByteString Of(string text) => ByteString.CopyFrom(text, Encoding.UTF8);

    private async Task<bool> SucceedsAsync(Command command) =>
        (await Client.HandleClientWriteAsync(new() { Command = command }, deadline: Deadline)).WriteResult.Succeeded;
}
