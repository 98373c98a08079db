using System.Diagnostics.Metrics;
using System.Net.Sockets;
using DEngine.Protocol.Messages;
using DEngine.Server.Tests.Access;
using DEngine.Server.Tests.FrontEnds;
using Grpc.Core;
using Grpc.Net.Client;
using static DEngine.Server.Tests.FrontEnds.Cases;

namespace DEngine.Server.Tests.Metrics;

/// <summary>Requests in <c>/metrics</c>. Each case has a node of its own, so that its counts are exact.</summary>
public sealed class RequestCountTests
{
    private const string Requests = "dengine_requests_total";

    [Theory]
    [EachFrontEnd]
    public Task Each_request_is_counted_once_with_its_front_end_outcome_and_duration(FrontEnd frontEnd) =>
        FrontEndCluster.RunAsync(1, options => options.Limits.MaxKeyBytes = 100, async cluster =>
    {
        (IKeyValueClient client, string node, string label) = (cluster.Connect(frontEnd), cluster.Nodes.Endpoints[0], $"face={frontEnd}".ToLowerInvariant());
        (string put, string get) = frontEnd.IsEtcd() ? ("method=etcdserverpb.KV/Put", "method=etcdserverpb.KV/Range")
            : frontEnd == FrontEnd.Http ? ("method=/put", "method=/get")
            : ("method=put", "method=get");
        for (int i = 0; i < 3; i++) await client.PutAsync("key", "value");
        Assert.NotNull(await client.GetAsync("key"));
        Assert.Null(await client.GetAsync("missing", ReadConsistency.Eventual));
        Assert.Equal(ErrorCodes.LeaseNotFound, await client.PutAsync("key", "value", new PutOptions { Lease = 77 }).OutcomeAsync());
        Assert.NotEqual(Ok, await client.GetAsync(new string('k', 101)).OutcomeAsync());

        await Scrape.UntilAsync(node, 3, Requests, label, put, "outcome=ok");
        await Scrape.UntilAsync(node, 2, Requests, label, get, "outcome=ok");
        await Scrape.UntilAsync(node, 1, Requests, label, "outcome=not_found");
        await Scrape.UntilAsync(node, 1, Requests, label, get, "outcome=too_large");
        Scrape scrape = await Scrape.OfAsync(node);
        Assert.Equal(3, scrape.Sum("dengine_request_duration_seconds_count", label, get));
        Assert.InRange(scrape.Sum("dengine_request_duration_seconds_sum", label, put), 1e-6, Waiting.Limit.TotalSeconds);
        Assert.Equal(scrape.Sum(Requests), scrape.Sum(Requests, label));
        Assert.Equal(1, scrape.Sum("dengine_reads_total", "consistency=eventual"));
    });

    [Theory]
    [EachFrontEnd(Except = [FrontEnd.Embedded])]
    public Task An_unauthenticated_or_unauthorized_request_is_counted(FrontEnd frontEnd) => FrontEndCluster.RunAsync(1, configure: null, async cluster =>
    {
        await SecuredNode.SecureAsync(cluster.Trusted.Auth);
        Assert.Equal(ErrorCodes.Unauthenticated, await cluster.Connect(frontEnd).GetAsync("own/a").OutcomeAsync());
        Assert.Equal(ErrorCodes.PermissionDenied, await cluster.Connect(frontEnd, user: "app").PutAsync("other", "v").OutcomeAsync());
        await Scrape.UntilAsync(cluster.Nodes.Endpoints[0], 1, Requests, $"face={frontEnd}".ToLowerInvariant(), "outcome=permission_denied");
        Assert.True((await Scrape.OfAsync(cluster.Nodes.Endpoints[0])).Sum(Requests, $"face={frontEnd}".ToLowerInvariant(), "outcome=unauthenticated") >= 1);
    });

    [Fact]
    public Task Unknown_paths_share_one_series_per_front_end_and_probes_are_not_counted_as_requests() =>
        FrontEndCluster.RunAsync(1, configure: null, async cluster =>
    {
        string node = cluster.Nodes.Endpoints[0];
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri($"http://{node}") };
        using var channel = GrpcChannel.ForAddress($"http://{node}", new GrpcChannelOptions { HttpHandler = new SocketsHttpHandler { UseProxy = false } });
        Marshaller<byte[]> bytes = new(message => message, message => message);
        for (int i = 0; i < 5; i++)
        {
            foreach (string path in (string[])[$"/typo{i}", $"/v3/typo{i}", "/replica", "/health"])
                (await http.GetAsync(new Uri(path, UriKind.Relative))).Dispose();
            Method<byte[], byte[]> unknown = new(MethodType.Unary, "typo", $"Typo{i}", bytes, bytes);
            await Assert.ThrowsAsync<RpcException>(async () => await channel.CreateCallInvoker().AsyncUnaryCall(unknown, null, default, []));
        }

        using (TcpClient malformed = new("127.0.0.1", http.BaseAddress.Port))
        {
            await malformed.GetStream().WriteAsync("GET /get HTTP/1.1\r\n\r\n"u8.ToArray());
            await malformed.GetStream().CopyToAsync(Stream.Null);
        }

        await Scrape.UntilAsync(node, 16, Requests);
        Scrape scrape = await Scrape.OfAsync(node);
        Assert.Equal([6, 5, 5], ((string[])["http", "gateway", "grpc"]).Select(frontEnd => scrape.Sum(Requests, $"face={frontEnd}", "method=other")));
        Assert.DoesNotContain("typo", scrape.Text, StringComparison.OrdinalIgnoreCase);
        Assert.Equal((10, 5), (scrape.Sum("dengine_http_requests_total", "status=404"), scrape.Sum("dengine_http_requests_total", "status=503")));
    });

    [Fact]
    public Task An_application_can_observe_HTTP_responses_through_the_released_meter() => FrontEndCluster.RunAsync(1, configure: null, async cluster =>
    {
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri($"http://{cluster.Nodes.Endpoints[0]}") };
        (await http.GetAsync(new Uri("/typo", UriKind.Relative))).Dispose();
        long notFound = 0;
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument is { Meter.Name: "DEngine.Http", Name: "dengine_http_requests_total" }) listener.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((_, count, tags, _) => notFound += tags is [{ Key: "status", Value: 404 }] ? count : 0);
        listener.Start();

        await Waiting.UntilAsync(() =>
        {
            listener.RecordObservableInstruments();
            return notFound > 0;
        });
    });

    [Fact]
    public Task Calls_and_the_store_are_reported_under_the_metric_names_of_etcd() => FrontEndCluster.RunAsync(1, configure: null, async cluster =>
    {
        (IKeyValueClient client, string node) = (cluster.Connect(FrontEnd.Grpc), cluster.Nodes.Endpoints[0]);
        await client.PutAsync("key", "value");
        await client.PutAsync("", "value").OutcomeAsync();
        await using KeyWatch watch = await client.OpenWatchAsync("key");

        await Scrape.UntilAsync(node, 1, "grpc_server_handled_total", "grpc_service=etcdserverpb.KV",
            "grpc_method=Put", "grpc_type=unary", "grpc_code=InvalidArgument");
        await Scrape.UntilAsync(node, 2, "grpc_server_handling_seconds_count", "grpc_method=Put");
        Scrape scrape = await Scrape.OfAsync(node);
        Assert.Equal(
            (1, 0), (scrape.Sum("grpc_server_started_total", "grpc_type=bidi_stream"), scrape.Sum("grpc_server_handled_total", "grpc_type=bidi_stream")));
        Assert.Equal((1, 8), (scrape.Sum("etcd_server_has_leader"), scrape.Sum("etcd_mvcc_db_total_size_in_bytes")));
        await Waiting.UntilAsync(async () => (await Scrape.OfAsync(node)).Sum("etcd_disk_wal_fsync_duration_seconds_count") > 0);

        // etcd's rule divides the size by the quota, and alerts above 95%.
        Assert.InRange(scrape.Sum("etcd_mvcc_db_total_size_in_bytes") / scrape.Sum("etcd_server_quota_backend_bytes"), 0, 0.01);
    });
}
