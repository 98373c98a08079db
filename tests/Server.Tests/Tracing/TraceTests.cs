using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using DEngine.Etcd.Rpc;
using DEngine.Server.Tests.Access;
using DEngine.Server.Tests.Processes;
using Google.Protobuf;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;

namespace DEngine.Server.Tests.Tracing;

public sealed class TraceTests : IDisposable
{
    private readonly ActivityTraceId _trace = ActivityTraceId.CreateRandom();
    private readonly ConcurrentQueue<Activity> _spans = new();
    private readonly ActivityListener _listener;

    public TraceTests() => ActivitySource.AddActivityListener(_listener = new ActivityListener
    {
        ShouldListenTo = source => source.Name == "DEngine",
        Sample = (ref asked) => asked.Parent.TraceId == _trace ? ActivitySamplingResult.AllDataAndRecorded : ActivitySamplingResult.None,
        ActivityStopped = _spans.Enqueue,
    });

    public void Dispose() => _listener.Dispose();

    [Fact]
    public async Task A_write_at_a_follower_is_one_trace_up_to_its_commit_through_every_API()
    {
        await using EmbeddedTestCluster cluster =
            await SteadyCluster.StartAsync(3, new EngineServices { RequestTimeout = RealCluster.WaitLimit }.WithEtcdApi());
        EmbeddedEngine follower = cluster.Running.First(node => node.Leader?.NodeId != node.NodeId);
        string address = cluster.Endpoints[(int)follower.NodeId - 1];
        await using DEngineClient native =
            new(new DEngineClientOptions { Endpoints = [address], DiscoversMembers = false, RequestTimeout = RealCluster.WaitLimit });
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false, ActivityHeadersPropagator = null })
        {
            BaseAddress = new Uri($"http://{address}"),
        };
        using GrpcChannel channel = GrpcChannel.ForAddress(http.BaseAddress, new GrpcChannelOptions { HttpClient = http });

        await WritesAsync(async _ => await follower.Client.PutAsync("secret", "secret"), "dengine.write");
        await WritesAsync(async _ => await native.PutAsync("secret", "secret"), "dengine.put", "dengine.write");
        await WritesAsync(async _ => await native.CommitAsync(Txn.Do(Txn.Put("secret", "secret"))), "dengine.txn", "dengine.write");
        await WritesAsync(parent => PostAsync("/put", """{"key":"secret","value":"secret"}""", parent), "POST /put", "dengine.write");
        await WritesAsync(parent => PostAsync("/v3/kv/put", """{"key":"c2VjcmV0"}""", parent), "POST /v3/*", "dengine.write");
        await WritesAsync(
            async parent => await new KV.KVClient(channel).PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8("secret") }, [new("traceparent", parent)]),
            "etcdserverpb.KV/Put", "dengine.write");
        await TraceAsync(async _ => await native.GetAsync("secret"), ActivityStatusCode.Unset, "dengine.get", "dengine.read");
        await PostAsync("/put", """{"key":"k","value":"v"}""", parent: "00-none");
        Assert.DoesNotContain(_spans.SelectMany(span => span.TagObjects), tag => $"{tag.Value}".Contains("secret", StringComparison.Ordinal));

        await SecuredNode.SecureAsync(follower.Client.Auth);
        Activity rejected = await TraceAsync(
            _ => Assert.ThrowsAsync<UnauthenticatedException>(async () => await native.DeleteAsync("k")),
            ActivityStatusCode.Error, "dengine.delete", "dengine.write");
        Assert.Equal("Unauthenticated", rejected.GetTagItem("dengine.outcome"));

        async Task WritesAsync(Func<string, Task> call, params string[] names)
        {
            Activity commit = await TraceAsync(call, ActivityStatusCode.Unset, names);
            Assert.Equal((await follower.Client.GetAsync("secret"))?.Revision, commit.GetTagItem("dengine.index"));
            Assert.Equal((long)follower.NodeId, commit.GetTagItem("dengine.node"));
        }

        async Task PostAsync(string path, string json, string parent)
        {
            using HttpRequestMessage request = new(HttpMethod.Post, path) { Content = new StringContent(json), Headers = { { "traceparent", parent } } };
            using HttpResponseMessage response = await http.SendAsync(request);
            response.EnsureSuccessStatusCode();
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_exporter_that_blocks_and_then_throws_fails_no_call(bool isRemote)
    {
        await using EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(1);
        await using DEngineClient native = DEngineClient.Connect($"{cluster.Endpoints[0]},requestTimeout=60s");
        IKeyValueClient client = isRemote ? native : cluster[1].Client;
        TaskCompletionSource responded = new();
        _listener.ActivityStopped = span =>
        {
            if (span.TraceId != _trace) return;
            responded.Task.Wait(RealCluster.WaitLimit);
            _spans.Enqueue(span);
            throw new InvalidOperationException("the collector is down");
        };

        await TraceAsync(
            async _ =>
            {
                await client.PutAsync("k", "v");
                Assert.Empty(_spans);
                responded.SetResult();
            },
            ActivityStatusCode.Unset,
            isRemote ? "dengine.put" : "dengine.write");
    }

    [Fact]
    public async Task A_call_leaves_no_span_in_a_loop_that_has_outlived_its_request()
    {
        await using EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(1);
        TaskCompletionSource requestIsOver = new();
        Activity request = new Activity("request").SetParentId(_trace, ActivitySpanId.CreateRandom(), ActivityTraceFlags.Recorded).Start();
        Task<Activity?> loop = Task.Run(async () =>
        {
            await requestIsOver.Task;
            await cluster[1].Client.PutAsync("k"u8.ToArray(), "v"u8.ToArray());
            return Activity.Current;
        });

        request.Stop();
        requestIsOver.SetResult();

        Assert.Same(request, await loop);
    }

    [Theory]
    [InlineData("OTEL_EXPORTER_OTLP", "")]
    [InlineData("OTEL_EXPORTER_OTLP_TRACES", "/v1/traces")]
    public async Task The_server_sends_its_part_of_a_trace_to_the_collector(string variables, string path)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        await using WebApplication collector = builder.Build();
        ConcurrentQueue<string> exports = new();
        collector.Run(async context =>
        {
            using MemoryStream body = new();
            await context.Request.Body.CopyToAsync(body);
            if (context.Request.Path == "/v1/traces" && context.Request.Headers["tenant"] == "shop") exports.Enqueue(Convert.ToHexStringLower(body.ToArray()));
        });
        await collector.StartAsync();
        using RealCluster cluster = await RealCluster.StartAsync(
            1, "", "env", $"{variables}_ENDPOINT={collector.Urls.Single()}{path}", $"{variables}_PROTOCOL=http/protobuf", $"{variables}_HEADERS=tenant=shop",
            "OTEL_BSP_SCHEDULE_DELAY=20", "no_proxy=127.0.0.1");
        await using DEngineClient client = DEngineClient.Connect(cluster.Endpoints, "requestTimeout=60s");

        Activity put = await TraceAsync(async _ => await client.PutAsync("k", "v"), ActivityStatusCode.Unset, "dengine.put");

        await RealCluster.UntilAsync(() => Task.FromResult(exports.Any(
            export => export.Contains($"{put.TraceId}", StringComparison.Ordinal) && export.Contains($"{put.SpanId}", StringComparison.Ordinal))));
    }

    /// <summary>Makes the call within a span, and waits for spans of these names, each a child of the one before. Returns the last.</summary>
    private async Task<Activity> TraceAsync(Func<string, Task> call, ActivityStatusCode status, params string[] names)
    {
        using Activity caller = new("caller");
        await call(caller.SetParentId(_trace, ActivitySpanId.CreateRandom(), ActivityTraceFlags.Recorded).Start().Id!);
        Activity parent = caller;
        foreach (string name in names)
        {
            bool IsNext(Activity span) => span.ParentSpanId == parent.SpanId && span.DisplayName == name && span.Status == status;
            await RealCluster.UntilAsync(() => Task.FromResult(_spans.Any(IsNext)));
            parent = _spans.Last(IsNext);
        }

        return parent;
    }
}
