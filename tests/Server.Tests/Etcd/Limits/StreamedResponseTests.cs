using System.Globalization;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using DEngine.Etcd.Rpc;
using DEngine.Server.Tests.Etcd.Services;
using Google.Protobuf;
using Grpc.Core;
using static DEngine.Server.Tests.Etcd.Services.GrpcNode;
using Rust = DEngine.Etcd.Rpc.Rust;
using SortOrder = DEngine.Etcd.Rpc.RangeRequest.Types.SortOrder;
using SortTarget = DEngine.Etcd.Rpc.RangeRequest.Types.SortTarget;

namespace DEngine.Server.Tests.Etcd.Limits;

/// <summary>A response that is streamed from the store has the same content as a buffered one. The node has capacity for five 1 MiB values.</summary>
public sealed class StreamedResponseTests : IAsyncLifetime
{
    private const int Megabyte = 1 << 20;

    private readonly GrpcNode _node = new() { Configure = options => options.Backpressure.MaxPendingWriteBytes = Megabyte };

    public Task InitializeAsync() => _node.InitializeAsync();

    public Task DisposeAsync() => _node.DisposeAsync();

    [Theory]
    [InlineData("streamed/", 0)]
    [InlineData("streamed/", 25)]
    [InlineData("streamed/", 40)]
    [InlineData("streamed/short", 0)]
    [InlineData("none/", 0)]
    public async Task The_messages_of_a_range_stream_merge_to_the_range_although_its_keys_are_deleted_and_compacted_meanwhile(string prefix, int limit)
    {
        for (int key = 1; key < 40; key++) await _node.PutAsync($"streamed/{key}", new string((char)('0' + key), 200_000));
        await _node.PutAsync("streamed/short", "v");
        RangeRequest range = Prefix(prefix);
        range.Limit = limit;
        RangeResponse expected = await _node.Keys.RangeAsync(range, deadline: Deadline);

        using AsyncServerStreamingCall<RangeStreamResponse> call = _node.Keys.RangeStream(range, deadline: Deadline);
        List<RangeStreamResponse> chunks = [await NextAsync(call.ResponseStream)];
        await _node.Engine.Client.DeleteRangeAsync(KeyRange.Prefix("streamed/"));
        await _node.Engine.Client.CompactAsync(await _node.PutAsync("later", "1"));
        chunks.AddRange(await call.ResponseStream.ReadAllAsync().ToListAsync());

        RangeResponse merged = new();
        chunks.ForEach(chunk => merged.MergeFrom(chunk.RangeResponse));
        Assert.Equal(expected, merged);
        Assert.All(chunks, static chunk => Assert.InRange(chunk.CalculateSize(), 1, 2 * Megabyte));
        Assert.All(chunks.SkipLast(1), static chunk => Assert.True(chunk.RangeResponse is { Header: null, Count: 0, More: false }));
    }

    [Fact]
    public async Task A_store_without_keys_has_a_hash() =>
        Assert.NotEqual(0u, (await new Maintenance.MaintenanceClient(_node.Channel).HashAsync(new HashRequest(), deadline: Deadline)).Hash);

    [Fact]
    public async Task A_value_of_the_largest_size_that_etcd_accepts_is_stored_by_default()
    {
        string value = new('v', 1536 << 10);
        await _node.PutAsync("largest", value);
        Assert.Equal(value, (await _node.Keys.RangeAsync(Prefix("largest"), deadline: Deadline)).Kvs[0].Value.ToStringUtf8());
    }

    [Theory]
    [InlineData("Key", true, 0)]
    [InlineData("Key", false, 10_500)]
    [InlineData("Mod", true, 0)]
    [InlineData("Version", true, 10_500)]
    [InlineData("Value", false, 700)]
    public async Task A_range_of_many_keys_is_sorted_filtered_and_limited(string target, bool descends, int limit)
    {
        Random random = new(1);
        foreach (int[] some in Enumerable.Range(0, 12_000).Concat(Enumerable.Range(0, 500).Select(static i => i * 7)).Chunk(125))
            await _node.Engine.Client.CommitAsync(Txn.Do(some.Select(key => Txn.Put($"many/{key}", $"{random.Next(5000)}"))));
        List<KeyValueEntry> all = await _node.Engine.Client.ScanAllAsync(KeyRange.Prefix("many/")).ToListAsync();
        RangeRequest range = Prefix("many/");
        (range.SortTarget, range.SortOrder) = (Enum.Parse<SortTarget>(target), descends ? SortOrder.Descend : SortOrder.Ascend);
        (range.Limit, range.MinModRevision) = (limit, all.Min(static entry => entry.Revision) + 2);

        RangeResponse response = await _node.Keys.RangeAsync(range, deadline: Deadline);

        IEnumerable<KeyValueEntry> matching = all.Where(entry => entry.Revision >= range.MinModRevision);
        IEnumerable<KeyValueEntry> sorted = descends
            ? matching.OrderByDescending(SortKey, StringComparer.Ordinal)
            : matching.OrderBy(SortKey, StringComparer.Ordinal);
        Assert.Equal((limit > 0, 12_000), (response.More, response.Count));
        Assert.Equal(sorted.Take(limit > 0 ? limit : all.Count).Select(DEngine.Etcd.Services.Keys.ResponseBuilder.KeyValueOf), response.Kvs);

        string SortKey(KeyValueEntry entry) => range.SortTarget switch
        {
            SortTarget.Mod => $"{entry.Revision:D9}",
            SortTarget.Version => $"{entry.Version:D9}",
            _ => Encoding.UTF8.GetString((range.SortTarget == SortTarget.Key ? entry.Key : entry.Value).Span),
        };
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Each_operation_of_a_transaction_returns_the_state_just_before_that_operation(bool asJson)
    {
        await FillAsync(3, 100_000, await _node.GrantAsync());
        RangeRequest all = Prefix("long/");
        TxnRequest inner = new() { Success = { new RequestOp { RequestRange = all }, new RequestOp { RequestRange = Prefix("none") } } };
        TxnRequest request = new()
        {
            Success =
            {
                new RequestOp { RequestPut = new() { Key = Utf8("long/0"), PrevKv = true } },
                new RequestOp { RequestTxn = inner },
                new RequestOp { RequestDeleteRange = new() { Key = Utf8("long/1"), RangeEnd = all.RangeEnd, PrevKv = true } },
            },
        };
        RangeResponse before = await _node.Keys.RangeAsync(all);

        DEngine.Etcd.Rpc.TxnResponse response = asJson ? await PostAsync("/v3/kv/txn", request) : await _node.Keys.TxnAsync(request);

        Assert.Equal(before.Kvs[0], response.Responses[0].ResponsePut.PrevKv);
        Assert.Equal(["", ValueOf(1, 100_000), ValueOf(2, 100_000)],
            response.Responses[1].ResponseTxn.Responses[0].ResponseRange.Kvs.Select(static entry => entry.Value.ToStringUtf8()));
        Assert.Empty(response.Responses[1].ResponseTxn.Responses[1].ResponseRange.Kvs);
        Assert.Equal(before.Kvs.Skip(1), response.Responses[2].ResponseDeleteRange.PrevKvs);
    }

    [Fact]
    public async Task A_stalled_reader_gets_the_revision_at_which_its_range_began()
    {
        await FillAsync(30, Megabyte);
        using AsyncServerStreamingCall<RangeResponse> reader = BeginRange(_node.Channel, Prefix("long/"));
        await reader.ResponseHeadersAsync;

        // These readers take over the response memory of the first one.
        AsyncServerStreamingCall<RangeResponse>[] others = [.. Enumerable.Range(0, 10).Select(_ => BeginRange(_node.Channel, Prefix("long/")))];
        await Task.WhenAll(others.Select(static other => other.ResponseHeadersAsync));
        RangeResponse before = await _node.Keys.RangeAsync(Prefix("long/"), deadline: Deadline);
        Array.ForEach(others, static other => other.Dispose());
        await _node.PutAsync("long/0", "changed");
        await _node.PutAsync("long/88", "new");
        await _node.Engine.Client.DeleteAsync("long/9");

        Assert.Equal(before.Kvs, (await NextAsync(reader.ResponseStream)).Kvs);
    }

    [Theory]
    [InlineData("other")]
    [InlineData("long/8")]
    public async Task A_compaction_does_not_abort_a_transfer_that_makes_progress(string deleted)
    {
        await FillAsync(30, Megabyte);
        await _node.PutAsync("other", "1");
        RangeRequest range = Prefix("long/");
        range.Limit = 29;
        RangeResponse before = await _node.Keys.RangeAsync(range, deadline: Deadline);
        using AsyncServerStreamingCall<RangeResponse> reader = BeginRange(_node.Channel, range);
        await reader.ResponseHeadersAsync;

        await _node.Engine.Client.DeleteAsync(deleted);
        await _node.Engine.Client.CompactAsync(await _node.PutAsync("last", "1"));

        Assert.Equal(before.Kvs, (await NextAsync(reader.ResponseStream)).Kvs);
    }

    [Fact]
    public async Task The_gateway_sends_a_large_watch_response_as_one_HTTP_chunk()
    {
        await FillAsync(2, 200_000);
        RangeRequest keys = Prefix("long/");
        WatchRequest watch = new() { CreateRequest = new() { Key = keys.Key, RangeEnd = keys.RangeEnd, PrevKv = true } };
        string body = JsonFormatter.Default.Format(watch);
        using TcpClient client = new();
        await client.ConnectAsync(System.Net.IPEndPoint.Parse(_node.Channel.Target));
        await client.GetStream().WriteAsync(
            Encoding.ASCII.GetBytes($"POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nContent-Length: {body.Length}\r\n\r\n{body}"));
        using StreamReader lines = new(client.GetStream());
        while (await lines.ReadLineAsync() is not "") { }
        Assert.True((await NextChunkAsync()).Created);

        await _node.Engine.Client.CommitAsync(Txn.Do(Txn.Put("long/0", ValueOf(7, 100_001)), Txn.Delete("long/1")));

        Assert.Equal(
            [(ValueOf(7, 100_001), ValueOf(0, 200_000)), ("", ValueOf(1, 200_000))],
            (await NextChunkAsync()).Events.Select(static change => (change.Kv.Value.ToStringUtf8(), change.PrevKv.Value.ToStringUtf8())));

        async Task<WatchResponse> NextChunkAsync()
        {
            char[] chunk = new char[int.Parse((await lines.ReadLineAsync())!, NumberStyles.HexNumber, CultureInfo.InvariantCulture)];
            await lines.ReadBlockAsync(chunk);
            Assert.Equal(('\n', ""), (chunk[^1], await lines.ReadLineAsync()));
            using JsonDocument line = JsonDocument.Parse(chunk);
            return WatchResponse.Parser.ParseJson(line.RootElement.GetProperty("result").GetRawText());
        }
    }

    [Fact]
    public async Task D_engine_reads_scans_and_watches_long_values()
    {
        Rust.RaftClientService.RaftClientServiceClient client = new(_node.Channel);
        using AsyncServerStreamingCall<Rust.WatchResponse> watch = client.Watch(new() { Key = Utf8("long/"), Prefix = true }, deadline: Deadline);
        await watch.ResponseHeadersAsync;
        await FillAsync(3, Megabyte);
        string[] values = [.. Enumerable.Range(0, 3).Select(static number => ValueOf(number, Megabyte))];
        IEnumerable<string> keys = ["long/2", .. Enumerable.Repeat("none", 200), "long/0", "long/0"];

        Rust.ClientResponse read = await client.HandleClientReadAsync(new() { Keys = { keys.Select(Utf8) } });
        Rust.ScanResponse scan = await client.HandleClientScanAsync(new() { Prefix = Utf8("long/") });

        Assert.Equal([values[2], values[0], values[0]], read.ReadData.Results.Select(static pair => pair.Value.ToStringUtf8()));
        Assert.Equal(values, scan.Entries.Select(static pair => pair.Value.ToStringUtf8()));
        foreach (string value in values) Assert.Equal(value, (await NextAsync(watch.ResponseStream)).Value.ToStringUtf8());
    }

    private static string ValueOf(int number, int bytes) => string.Concat(Enumerable.Range(number, (bytes / 7) + 1).Select(static i => $"{i:D7}"))[..bytes];

    private async Task FillAsync(int keys, int bytes, long lease = 0)
    {
        for (int number = 0; number < keys; number++)
            await _node.Engine.Client.PutAsync($"long/{number}", ValueOf(number, bytes), new PutOptions { Lease = lease });
    }

    private async Task<DEngine.Etcd.Rpc.TxnResponse> PostAsync(string path, IMessage request)
    {
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        using StringContent body = new(JsonFormatter.Default.Format(request));
        using HttpResponseMessage response = await http.PostAsync(new Uri($"http://{_node.Channel.Target}{path}"), body);
        return DEngine.Etcd.Rpc.TxnResponse.Parser.ParseJson(await response.Content.ReadAsStringAsync());
    }
}
