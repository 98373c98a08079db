using System.Text;
using System.Text.Json.Nodes;
using DEngine.Etcd.Rpc;
using DEngine.Server.Tests.Etcd.Services;
using DEngine.Server.Tests.FrontEnds;
using DEngine.Server.Tests.Metrics;
using Google.Protobuf;

namespace DEngine.Server.Tests.Cancellation;

/// <summary>At whatever point in a response its client disconnects, the request ends and its view of the store is closed.</summary>
public sealed class CancelledResponseTests
{
    /// <summary>
    /// One value of <c>ValueBytes</c> fits in a message of a range stream, and two fit in a watch fragment. The client disconnects at offsets
    /// that are <c>StepBytes</c> apart. The last chunk in which the server writes a value is longer than that, so no chunk is skipped.
    /// </summary>
    private const int ValueBytes = 650_000, StepBytes = 49_999;

    private const int Values = 3;

    private static readonly RangeRequest All = GrpcNode.Prefix("long/");

    private static readonly TxnRequest Twice = new() { Success = { new RequestOp { RequestRange = All }, new RequestOp { RequestRange = All } } };

    /// <summary>The response offsets at which the client disconnects: in the first bytes, and in every chunk of the first two values.</summary>
    private static readonly int[] Positions = [1, 5, .. Enumerable.Range(1, 26).Select(static step => step * StepBytes)];

    [Theory]
    [InlineData("KV/Range")]
    [InlineData("KV/RangeStream")]
    [InlineData("KV/Txn")]
    [InlineData("Watch/Watch")]
    [InlineData("Watch/Watch", true)]
    public Task A_cancelled_gRPC_call_ends_and_closes_its_view(string method, bool inFragments = false) =>
        DisconnectAtEachPositionAsync([Leaving.ResetsStream, Leaving.BreaksHttp2],
            $"/etcdserverpb.{method}", MessageOf(method, inFragments).ToByteArray(), isGrpc: true);

    [Theory]
    [InlineData("kv/range")]
    [InlineData("kv/txn")]
    [InlineData("watch")]
    [InlineData("watch", true)]
    public Task A_cancelled_gateway_call_ends_and_closes_its_view(string method, bool inFragments = false) =>
        DisconnectAtEachPositionAsync([Leaving.ResetsStream, Leaving.BreaksHttp1], $"/v3/{method}",
            Encoding.UTF8.GetBytes(JsonFormatter.Default.Format(MessageOf(method, inFragments))));

    [Theory]
    [InlineData("/scan?prefix=long/")]
    [InlineData("/watch?prefix=long/&from_revision=1&times=true")]
    public Task A_cancelled_HTTP_request_ends_and_closes_its_view(string path) =>
        DisconnectAtEachPositionAsync([Leaving.ResetsStream, Leaving.BreaksHttp1], path, []);

    /// <summary>Each range is sorted in the response's view, before the first byte is sent.</summary>
    [Fact]
    public Task A_transaction_that_is_cancelled_while_its_ranges_are_sorted_ends_and_closes_its_view() =>
        FrontEndCluster.RunAsync(1, configure: null, async cluster =>
    {
        foreach (int[] keys in Enumerable.Range(0, 2000).Chunk(125))
            await cluster.Trusted.CommitAsync(Txn.Do(keys.Select(static key => Txn.Put($"long/{key}", $"{key % 97}"))));
        RangeRequest sorted = new(All) { SortTarget = RangeRequest.Types.SortTarget.Value, SortOrder = RangeRequest.Types.SortOrder.Descend, Limit = 1500 };
        TxnRequest request = new() { Success = { Enumerable.Repeat(new RequestOp { RequestRange = sorted }, 100) } };
        using RawCall call = await RawCall.ConnectAsync(cluster.Nodes.Endpoints[0]);
        await call.BeginHttp2Async("/etcdserverpb.KV/Txn", request.ToByteArray(), responseBytes: 0, isGrpc: true);
        await Waiting.UntilAsync(() => HasOpenView(cluster));

        await call.ResetAsync();

        await Scrape.UntilAsync(cluster.Nodes.Endpoints[0], 1, "dengine_requests_total", "face=grpc");
        await Waiting.UntilAsync(() => !HasOpenView(cluster));
    });

    /// <summary>Only an open call counts against the node's limits, and keeps the memory that it borrowed for its response.</summary>
    [Fact]
    public Task A_call_stays_open_while_its_client_does_not_read_an_in_memory_response() => FrontEndCluster.RunAsync(1, configure: null, async cluster =>
    {
        await cluster.Trusted.PutAsync("key", new byte[60_000]);
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        using RawCall call = await RawCall.ConnectAsync(cluster.Nodes.Endpoints[0]);

        await call.BeginHttp2Async("/etcdserverpb.KV/Range", new RangeRequest { Key = GrpcNode.Utf8("key") }.ToByteArray(), responseBytes: 1, isGrpc: true);

        Assert.Equal(1, await OpenCallsAsync());
        await call.ResetAsync();
        await Waiting.UntilAsync(async () => await OpenCallsAsync() == 0);

        async Task<int> OpenCallsAsync() =>
            (int)JsonNode.Parse(await http.GetStringAsync(new Uri($"http://{cluster.Nodes.Endpoints[0]}/top")))!["held"]!["total"]!["calls"]!;
    });

    /// <summary>The node has no memory for the long value, so it sends that from a view, after the short response that it has buffered.</summary>
    [Fact]
    public Task A_native_client_that_disconnects_between_its_responses_leaves_no_connection_or_view_open() => FrontEndCluster.RunAsync(
        1,
        options => (options.Limits.MaxKeyBytes, options.Limits.MaxValueBytes, options.Backpressure.MaxPendingWriteBytes) = (100, 1 << 16, 1 << 20),
        async cluster =>
        {
            await cluster.Trusted.PutAsync("short", "value");
            for (int key = 0; key < 17; key++) await cluster.Trusted.PutAsync($"long/{key}", new string('v', 1 << 16));
            for (int round = 0; round < 20; round++)
            {
                Task[] reads;
                await using (DEngineClient client = (DEngineClient)cluster.Connect(FrontEnd.Native))
                {
                    reads = [.. Enumerable.Range(0, 40).Select(read => client.GetRangeAsync(KeyRange.Prefix(read % 2 == 0 ? "short" : "long/")).AsTask())];
                    await reads[round % 4];
                }

                _ = await Record.ExceptionAsync(() => Task.WhenAll(reads));
            }

            await Waiting.UntilAsync(() => cluster.Leader.Metrics.ClientConnections == 0 && !HasOpenView(cluster));
        });

    private static IMessage MessageOf(string method, bool inFragments) =>
        method.Contains("range", StringComparison.OrdinalIgnoreCase) ? All
        : method.Contains("txn", StringComparison.OrdinalIgnoreCase) ? Twice
        : new DEngine.Etcd.Rpc.WatchRequest
        {
            CreateRequest =
            new() { Key = All.Key, RangeEnd = All.RangeEnd, StartRevision = 1, PrevKv = true, Fragment = inFragments }
        };

    private static bool HasOpenView(FrontEndCluster cluster) => cluster.Leader.Parts.Store.Service.Store!.Views.HasRevocable;

    private static Task DisconnectAtEachPositionAsync(Leaving[] ways, string path, byte[] body, bool isGrpc = false) =>
        FrontEndCluster.RunAsync(1, configure: null, async cluster =>
    {
        string node = cluster.Nodes.Endpoints[0];
        await cluster.Trusted.CommitAsync(Txn.Do(Enumerable.Range(0, Values).Select(static key => Txn.Put($"long/{key}", new string('v', ValueBytes)))));
        List<RawCall> calls = [];
        try
        {
            foreach ((Leaving way, int position) in ways.SelectMany(static way => Positions.Select(position => (way, position))))
            {
                RawCall call = await RawCall.ConnectAsync(node);
                calls.Add(call);
                await (way == Leaving.BreaksHttp1 ? call.BeginHttp1Async(path, body, position) : call.BeginHttp2Async(path, body, position, isGrpc));
                if (way == Leaving.ResetsStream) await call.ResetAsync();
                else call.Break();
            }

            // A request is counted when its handler has returned.
            await Scrape.UntilAsync(node, calls.Count, "dengine_requests_total", isGrpc ? "face=grpc" : body.Length > 0 ? "face=gateway" : "face=http");
            await Waiting.UntilAsync(() => !HasOpenView(cluster));
        }
        finally
        {
            calls.ForEach(static call => call.Dispose());
        }
    });

    private enum Leaving
    {
        ResetsStream,
        BreaksHttp2,
        BreaksHttp1,
    }
}
