using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using DEngine.Etcd.Rpc;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Protocol.Wire.Greeting;
using DEngine.Server.Tests.Etcd.Services;
using DEngine.Server.Tests.Processes;
using Google.Protobuf;
using Grpc.Core;
using static DEngine.Server.Tests.Limits.BeyondHeap.LargeStore;

namespace DEngine.Server.Tests.Limits.BeyondHeap;

/// <summary>A response may be larger than the heap, and no number of clients that have stopped reading harms the node or another client.</summary>
[Collection(nameof(Flood))]
[Trait("Size", "Long")]
public sealed class LargeResponseTests(LargePagedStore store) : IClassFixture<LargePagedStore>, IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false, MaxResponseDrainSize = 0 })
    {
        BaseAddress = new Uri($"http://{store.Cluster.Endpoints}"),
        Timeout = RealCluster.WaitLimit,
    };

    private readonly List<IDisposable> _stalled = [];

    public void Dispose()
    {
        _stalled.ForEach(static call => call.Dispose());
        _http.Dispose();
    }

    [Theory]
    [InlineData("Key", Keys)]
    [InlineData("Mod", 200)]
    [InlineData("Mod", 10_001)]
    public async Task A_range_that_is_larger_than_the_heap_is_served(string order, int limit)
    {
        RangeRequest range = GrpcNode.Prefix(Prefix);
        (range.SortTarget, range.Limit) = (Enum.Parse<RangeRequest.Types.SortTarget>(order), limit);

        RangeResponse reply = await store.Client.RangeAsync(range, deadline: GrpcNode.Deadline);

        Assert.Equal((limit < Keys, Keys), (reply.More, reply.Count));
        AssertAreFirst(Math.Min(limit, Keys), reply.Kvs);
    }

    [Fact]
    public async Task The_gateway_serves_a_range_that_is_larger_than_the_heap()
    {
        using HttpResponseMessage response = await SendAsync("/v3/kv/range", $"{{{RangeFields()}}}");
        using JsonDocument reply = await JsonDocument.ParseAsync(await response.Content.ReadAsStreamAsync());

        Assert.Equal($"{Keys}", reply.RootElement.GetProperty("count").GetString());
        Assert.Equal(ValueOf(Keys - 1), Encoding.UTF8.GetString(reply.RootElement.GetProperty("kvs")[Keys - 1].GetProperty("value").GetBytesFromBase64()));
    }

    [Fact]
    public async Task Stalled_readers_do_not_fail_other_clients_and_get_their_responses_when_they_resume()
    {
        RangeRequest range = GrpcNode.Prefix(Prefix);
        range.Limit = 12;
        AsyncServerStreamingCall<RangeResponse>[] readers = [.. Enumerable.Range(0, 200).Select(_ => GrpcNode.BeginRange(store.Channel, range))];
        _stalled.AddRange(readers);
        await Task.WhenAll(readers.Select(static reader => reader.ResponseHeadersAsync));

        await AssertOthersAreServedAsync();

        foreach (AsyncServerStreamingCall<RangeResponse> reader in readers[..3]) AssertAreFirst(12, (await GrpcNode.NextAsync(reader.ResponseStream)).Kvs);
    }

    [Fact]
    public async Task Stalled_watchers_do_not_block_other_clients_and_get_their_events_when_they_resume()
    {
        long[] revisions = await RevisionsAsync();
        RangeRequest keys = GrpcNode.Prefix(Prefix);
        List<IAsyncStreamReader<WatchResponse>> watchers = [];
        foreach (long revision in revisions) watchers.Add(await WatchAsync(new() { Key = keys.Key, RangeEnd = keys.RangeEnd, StartRevision = revision }));

        await AssertOthersAreServedAsync();

        for (int number = 0; number < 3; number++) Assert.Equal(ValueOf(number), (await GrpcNode.NextAsync(watchers[0])).Events[0].Kv.Value.ToStringUtf8());
    }

    [Fact]
    public async Task Stalled_watchers_of_short_events_hold_little_memory_and_miss_nothing()
    {
        const int Puts = 3000;
        PutRequest put = new() { Key = GrpcNode.Utf8("short") };
        long first = (await store.Client.PutAsync(put)).Header.Revision;
        foreach (int[] some in Enumerable.Range(1, Puts - 1).Chunk(100)) await Task.WhenAll(some.Select(_ => store.Client.PutAsync(put).ResponseAsync));
        List<IAsyncStreamReader<WatchResponse>> watchers = [];
        for (int i = 0; i < 600; i++) watchers.Add(await WatchAsync(new() { Key = put.Key, StartRevision = first }));

        await AssertOthersAreServedAsync();

        List<long> versions = [];
        while (versions.Count < Puts) versions.AddRange((await GrpcNode.NextAsync(watchers[^1])).Events.Select(change => change.Kv.Version));
        Assert.Equal(Enumerable.Range(1, Puts).Select(version => (long)version), versions);
    }

    [Theory]
    [InlineData("/v3/kv/range")]
    [InlineData("/v3/watch")]
    [InlineData("/watch")]
    [InlineData("/scan")]
    [InlineData("/txn")]
    public async Task Stalled_HTTP_clients_do_not_fail_other_clients(string path)
    {
        foreach (long revision in (await RevisionsAsync())[..200])
        {
            HttpResponseMessage unread = await (path switch
            {
                "/v3/kv/range" => SendAsync(path, $"{{{RangeFields()}}}"),
                "/v3/watch" => SendAsync(path, $$$"""{"create_request":{{{{RangeFields()}}},"start_revision":{{{revision}}}}}"""),
                "/watch" => SendAsync($"{path}?prefix={Prefix}&from_revision={revision}"),
                "/scan" => SendAsync($"{path}?prefix={Prefix}"),
                _ => SendAsync(path, $$$"""{"success":[{"get":{"prefix":"{{{Prefix}}}"}},{"get":{"prefix":"{{{Prefix}}}1"}}]}"""),
            });
            _stalled.Add(unread);
        }

        await AssertOthersAreServedAsync();
    }

    [Fact]
    public async Task Many_native_watches_of_different_values_are_all_served()
    {
        long[] revisions = await RevisionsAsync();
        using CancellationTokenSource timeout = new(RealCluster.WaitLimit);

        await Task.WhenAll(Enumerable.Range(0, 4).Select(async _ =>
        {
            await using DEngineClient client = new(new DEngineClientOptions { Endpoints = store.Cluster.Addresses, RequestTimeout = RealCluster.WaitLimit });
            await Task.WhenAll(revisions.Select(async (revision, number) =>
            {
                WatchBatch first = await client.WatchAsync(KeyOf(number), new() { FromRevision = revision }, timeout.Token).FirstAsync(timeout.Token);
                Assert.Equal(ValueOf(number), Encoding.UTF8.GetString(first.Events[0].Entry.Value.Span));
            }));
        }));

        Assert.DoesNotContain("OutOfMemory", store.Cluster[1].Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Stalled_native_clients_do_not_fail_other_clients()
    {
        await using DEngineClient client = new(new DEngineClientOptions { Endpoints = store.Cluster.Addresses, RequestTimeout = RealCluster.WaitLimit });
        long revision = await client.PutAsync("other", "1");
        for (int i = 0; i < 12; i++) await StallNativeAsync();

        await client.PutAsync("other", ValueOf(1));
        ScanPage page = await client.ScanAsync(Encoding.UTF8.GetBytes(Prefix), Encoding.UTF8.GetBytes(KeyOf(9)));
        TxnResult read = await client.CommitAsync(
            Txn.Do(Txn.Get("none"), Txn.Get(KeyRange.Prefix(Prefix), new() { OrderBy = RangeOrder.Revision, Descending = true, Limit = 2 })));
        WatchBatch change = await client.WatchAsync("other", new() { FromRevision = revision + 1 }).FirstAsync();
        KeyValueEntry? got = await client.GetAsync("other");

        Assert.Equal(
            ((int[])[10, Keys - 1, Keys - 2, 1, 1]).Select(ValueOf),
            ((KeyValueEntry[])[page.Entries[0], .. read.Responses[1].Entries, change.Events[0].Entry, got!.Value])
                .Select(static entry => Encoding.UTF8.GetString(entry.Value.Span)));
    }

    private static void AssertAreFirst(int count, IEnumerable<KeyValue> entries) => Assert.Equal(
        Enumerable.Range(0, count).Select(static number => (KeyOf(number), true)),
        entries.Select(static (entry, number) => (entry.Key.ToStringUtf8(), entry.Value.ToStringUtf8() == ValueOf(number))));

    private static string RangeFields() =>
        $"\"key\":\"{GrpcNode.Prefix(Prefix).Key.ToBase64()}\",\"range_end\":\"{GrpcNode.Prefix(Prefix).RangeEnd.ToBase64()}\"";

    private async Task<long[]> RevisionsAsync()
    {
        RangeRequest keys = GrpcNode.Prefix(Prefix);
        keys.KeysOnly = true;
        return [.. (await store.Client.RangeAsync(keys, deadline: GrpcNode.Deadline)).Kvs.Select(static entry => entry.ModRevision)];
    }

    /// <summary>Completes when the headers of a successful response have arrived.</summary>
    private async Task<HttpResponseMessage> SendAsync(string path, string? body = null)
    {
        using HttpRequestMessage request = new(body is null ? HttpMethod.Get : HttpMethod.Post, path)
        {
            Content = body is null ? null : new StringContent(body),
        };
        return (await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead)).EnsureSuccessStatusCode();
    }

    private async Task<IAsyncStreamReader<WatchResponse>> WatchAsync(WatchCreateRequest request)
    {
        AsyncDuplexStreamingCall<WatchRequest, WatchResponse> call = new Watch.WatchClient(store.Channel).Watch(deadline: GrpcNode.Deadline);
        _stalled.Add(call);
        await call.RequestStream.WriteAsync(new WatchRequest { CreateRequest = request });
        Assert.True((await GrpcNode.NextAsync(call.ResponseStream)).Created);
        return call.ResponseStream;
    }

    /// <summary>Asks for more values than a socket's buffers take, and reads none.</summary>
    private async Task StallNativeAsync()
    {
        Socket socket = new(SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 16 << 10 };
        _stalled.Add(socket);
        byte[] hello = new byte[Handshake.HelloBytesMax];
        int helloBytes = Handshake.Write(hello, new ClientHello
        {
            VersionMin = 1,
            VersionMax = Handshake.ClientVersion,
            Role = ConnectionRole.Client,
            ClusterId = "dengine",
            Sender = NodeId.None,
            Target = NodeId.None,
            FrameBytesMax = FrameFormat.ClientFrameBytesMax,
        });
        FrameBuffer gets = new();
        for (int number = 0; number < 20; number++)
            MessageEncoder.Write(gets, new ClientGet((ulong)number, ReadConsistency.Eventual), new(Encoding.UTF8.GetBytes(KeyOf(number))));
        await socket.ConnectAsync(IPEndPoint.Parse(store.Cluster.Endpoints));
        await socket.SendAsync((byte[])[.. hello.AsSpan(0, helloBytes), .. gets.WrittenSpan]);
        await RealCluster.UntilAsync(() => Task.FromResult(socket.Available > 200));
    }

    private async Task AssertOthersAreServedAsync()
    {
        ByteString key = GrpcNode.Utf8("other");
        IAsyncStreamReader<WatchResponse> watcher = await WatchAsync(new() { Key = key });
        foreach (string value in (string[])[new('s', 20_000), ValueOf(0)])
        {
            await store.Client.PutAsync(new PutRequest { Key = key, Value = GrpcNode.Utf8(value) }, deadline: GrpcNode.Deadline);
            using HttpResponseMessage got = await SendAsync("/get?key=other");

            Assert.Contains(value, await got.Content.ReadAsStringAsync(), StringComparison.Ordinal);
            Assert.Equal(value, (await store.Client.RangeAsync(new RangeRequest { Key = key }, deadline: GrpcNode.Deadline)).Kvs[0].Value.ToStringUtf8());
            Assert.Equal(value, (await GrpcNode.NextAsync(watcher)).Events[0].Kv.Value.ToStringUtf8());
        }
    }
}
