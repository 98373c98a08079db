using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using DEngine.Etcd;
using DEngine.Etcd.Gateway;
using DEngine.Server.Http;
using DEngine.Server.Tests.Http;
using DEngine.Server.Tests.Store;
using Grpc.Core;
using Microsoft.Extensions.Logging.Abstractions;

namespace DEngine.Server.Tests.Etcd.Admin;

public sealed class GatewayTests(GatewayNode node) : IClassFixture<GatewayNode>
{
    private GatewayClient Gateway => node.Gateway;

    [Fact]
    public async Task A_response_uses_the_original_field_names_has_numbers_as_strings_and_omits_zeroes()
    {
        long revision = await node.Engine.Client.PutAsync("foo", "bar");

        CallResponse response =
            await Gateway.PostAsync("/v3beta/kv/range", "{'key':'Zm9v','rangeEnd':'Zm9w','limit':'5','sort_target':3,'revision':null,'unknown':[1]}");

        Assert.EndsWith(
            $"'kvs':[{{'key':'Zm9v','create_revision':'{revision}','mod_revision':'{revision}','version':'1','value':'YmFy'}}],'count':'1'}}", response.Text(),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_lease_id_that_is_a_bare_number_keeps_all_its_digits_and_a_keepalive_ends_with_its_body()
    {
        const long id = 7587888888888888881;
        _ = await Gateway.CallAsync("lease/grant", $"{{'TTL':30,'ID':{id}}}");

        string[] lines = (await Gateway.PostAsync("/v3/lease/keepalive", $"{{'ID':{id}}}\n {{'ID':'5'}}\n")).Text().Split('\n');

        Assert.NotNull(await node.Engine.Client.GetLeaseAsync(id));
        Assert.Equal([$"'ID':'{id}','TTL':'30'}}}}", "'ID':'5'}}"], lines.Select(line => line[line.IndexOf("'ID'", StringComparison.Ordinal)..]));
    }

    [Theory]
    [InlineData("kv/put", "", 400, 3, "etcdserver: key is not provided")]
    [InlineData("kv/put", "{'key':'YQ==','lease':'9'}", 404, 5, "etcdserver: requested lease not found")]
    [InlineData("kv/range", "{'key':'YQ==','revision':99999}", 400, 11, "etcdserver: mvcc: required revision is a future revision")]
    [InlineData("kv/put", "{'key':'no base64!'}", 400, 3, "key must be a string in base64")]
    [InlineData("kv/put", "{'key':'YQ=='", 400, 3, "not JSON")]
    [InlineData("kv/put", "[]", 400, 3, "must be a JSON object")]
    [InlineData("kv/range", "{'key':'YQ==','limit':1.5}", 400, 3, "limit must be a whole number")]
    [InlineData("kv/txn", "{'compare':[{'key':'YQ==','target':'CRAETE'}]}", 400, 3, "target must be one of VERSION, CREATE")]
    [InlineData("kv/nothing", "{}", 404, 5, "path /v3/kv/nothing not found in the etcd API")]
    [InlineData("maintenance/downgrade", "{}", 501, 12, "the downgrade API is not supported")]
    [InlineData("maintenance/alarm", "{'action':'ACTIVATE','alarm':'NOSPACE'}", 501, 12, "cannot be activated")]
    public async Task An_error_has_its_text_where_old_and_new_clients_read_it(string path, string json, int status, int code, string text)
    {
        CallResponse response = await Gateway.PostAsync($"/v3/{path}", json);

        Assert.Equal((status, code), (response.Code, response.Field("code").GetInt32()));
        Assert.Contains(text, response.Field("error").GetString(), StringComparison.Ordinal);
        Assert.Equal(response.Field("error").GetString(), response.Field("message").GetString());
    }

    [Fact]
    public async Task A_watch_continues_after_its_request_body_has_ended_and_sends_a_chunk_for_each_response()
    {
        using HttpResponseMessage watch = await Gateway.OpenAsync("/v3/watch", "{'create_request':{'key':'dw==','filters':[]}}");
        using StreamReader lines = new(await watch.Content.ReadAsStreamAsync());
        Assert.True(watch.Headers.TransferEncodingChunked);
        Assert.True((await NextAsync(lines)).GetProperty("created").GetBoolean());

        long revision = await node.Engine.Client.PutAsync("w", "1");
        _ = await node.Engine.Client.DeleteAsync("w");

        List<JsonElement> events = [];
        while (events.Count < 2) events.AddRange((await NextAsync(lines)).GetProperty("events").EnumerateArray());
        Assert.Equal($"{revision}", events[0].GetProperty("kv").GetProperty("mod_revision").GetString());
        Assert.Equal("DELETE", events[1].GetProperty("type").GetString());
    }

    [Fact]
    public async Task A_watch_that_keeps_up_gets_one_revision_in_each_line()
    {
        using HttpResponseMessage watch = await Gateway.OpenAsync("/v3/watch", "{'create_request':{'key':'bGl2ZQ=='}}");
        using StreamReader lines = new(await watch.Content.ReadAsStreamAsync());
        Assert.True((await NextAsync(lines)).GetProperty("created").GetBoolean());

        long[] revisions = await Task.WhenAll(Enumerable.Range(0, 100).Select(_ => node.Engine.Client.PutAsync("live", "1").AsTask()));

        foreach (long revision in revisions.Order())
        {
            JsonElement change = Assert.Single((await NextAsync(lines)).GetProperty("events").EnumerateArray());
            Assert.Equal($"{revision}", change.GetProperty("kv").GetProperty("mod_revision").GetString());
        }
    }

    [Fact]
    public async Task A_body_that_stays_open_carries_requests_in_any_pieces_until_one_is_malformed()
    {
        using TcpClient socket = new();
        await socket.ConnectAsync(IPEndPoint.Parse(node.Address));
        using StreamReader lines = new(socket.GetStream());
        await SendAsync("POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n");

        await SendAsync(Chunk("{'create_request':{'ke") + Chunk("y':'b3Blbg==','watch_id':7}}"));
        await UntilAsync("\"watch_id\":\"7\",\"created\":true");
        await SendAsync(Chunk("{'cancel_request':{'watch_id':'7'}}"));
        await UntilAsync("\"watch_id\":\"7\",\"canceled\":true");
        await SendAsync(Chunk("}"));
        await UntilAsync("{\"error\":{\"grpc_code\":3,\"http_code\":400");

        static string Chunk(string json) => $"{json.Length:x}\r\n{json.Replace('\'', '"')}\r\n";

        async Task SendAsync(string text) => await socket.GetStream().WriteAsync(Encoding.ASCII.GetBytes(text));

        async Task UntilAsync(string text)
        {
            string? line;
            do Assert.NotNull(line = await lines.ReadLineAsync().WaitAsync(GatewayClient.WaitLimit));
            while (!line.Contains(text, StringComparison.Ordinal));
        }
    }

    [Fact]
    public async Task Version_and_health_match_etcds_and_the_released_readiness_check_keeps_its_response()
    {
        Assert.Equal("{'etcdserver':'3.5.24','etcdcluster':'3.5.0'}", (await Gateway.GetAsync("/version")).Text());
        Assert.Equal("{'health':'true','reason':''}", (await Gateway.GetAsync("/health")).Text());
        Assert.Equal("ok", (await Gateway.GetAsync("/livez")).Text());
        Assert.Equal("leader", (await Gateway.GetAsync("/readyz")).Field("role").GetString());
        Assert.Equal(405, (await Gateway.GetAsync("/v3/kv/range")).Code);
    }

    [Fact]
    public void Every_method_of_etcds_services_has_a_path()
    {
        using NodeHandle handle = new();
        MethodNames methods = new();
        new EtcdServices(new EtcdNode(handle, HttpRequestLimits.Of(node.Engine.Options), NullLoggerFactory.Instance)).Bind(methods);

        // RangeStream is for gRPC alone.
        Assert.Equal(methods.Names.Except(["/etcdserverpb.KV/RangeStream"]).Order(), GatewayPaths.All.Select(route => route.Method).Distinct().Order());
    }

    private static async Task<JsonElement> NextAsync(StreamReader lines) =>
        JsonSerializer.Deserialize<JsonElement>((await lines.ReadLineAsync().WaitAsync(GatewayClient.WaitLimit))!).GetProperty("result");

    private sealed class MethodNames : ServiceBinderBase
    {
        public List<string> Names { get; } = [];

        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler) =>
            Names.Add(method.FullName);

        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, ServerStreamingServerMethod<TRequest, TResponse>? handler) =>
            Names.Add(method.FullName);

        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, DuplexStreamingServerMethod<TRequest, TResponse>? handler) =>
            Names.Add(method.FullName);
    }
}
