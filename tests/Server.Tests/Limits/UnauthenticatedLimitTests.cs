using System.Buffers.Binary;
using System.Net;
using System.Text;
using System.Text.Json;
using DEngine.Server.Tests.Access;
using DEngine.Server.Tests.FrontEnds;

namespace DEngine.Server.Tests.Limits;

/// <summary>Some etcd methods are read before authentication. The resources that their callers hold are not taken from users.</summary>
public sealed class UnauthenticatedLimitTests
{
    /// <summary>Together the requests exceed the node's 2 MiB for requests, and each is shorter than any method's limit.</summary>
    private const int RequestsMax = 300, RequestBytes = 15_000;

    [Theory]
    [InlineData("/etcdserverpb.Watch/Watch", false)]
    [InlineData("/etcdserverpb.Watch/Watch", true)]
    [InlineData("/etcdserverpb.Auth/Authenticate", false)]
    [InlineData("/v3/watch", false)]
    [InlineData("/v3/auth/authenticate", false)]
    public Task Unfinished_unauthenticated_requests_take_no_memory_from_a_user(string path, bool sharesConnectionWithUser) =>
        FrontEndCluster.RunAsync(1, options => options.Backpressure.MaxPendingWriteBytes = 1 << 20, async cluster =>
        {
            await SecuredNode.SecureAsync(cluster.Trusted.Auth);
            using HttpClient anonymous = ClientOf(cluster);
            if (sharesConnectionWithUser) await LogInAsync(anonymous);
            using CancellationTokenSource end = new();
            List<Task<bool>> rejections = [];
            while (rejections.Count < RequestsMax && !IsFull())
            {
                UnfinishedBody body = new(isGrpc: !path.StartsWith("/v3", StringComparison.Ordinal));
                rejections.Add(IsRejectedAsync(anonymous, path, body, end.Token));
                await Task.WhenAny(body.Sent, rejections[^1]);
            }

            await Waiting.UntilAsync(IsFull);

            foreach (FrontEnd frontEnd in (FrontEnd[])[FrontEnd.Http, FrontEnd.Grpc, FrontEnd.Gateway])
                await cluster.Connect(frontEnd, user: "root").PutAsync("key", new string('v', 600_000));
            await end.CancelAsync();

            bool IsFull() => rejections.Exists(static rejection => rejection is { IsCompletedSuccessfully: true, Result: true });
        });

    [Fact]
    public Task Unauthenticated_watch_streams_take_no_slot_from_a_users_watch() =>
        FrontEndCluster.RunAsync(1, options => options.Limits.MaxConnections = 8, async cluster =>
    {
        await SecuredNode.SecureAsync(cluster.Trusted.Auth);
        long revision = await cluster.Trusted.PutAsync("key", "value");
        using HttpClient anonymous = ClientOf(cluster);
        List<HttpResponseMessage> streams = [];
        try
        {
            // The response begins with the rejection of the watch, and the stream stays open.
            for (int stream = 0; stream < 8; stream++)
            {
                using StringContent watch = new("""{"create_request":{"key":"a2V5"}}""");
                streams.Add(await PostAsync(anonymous, "/v3/watch", watch, CancellationToken.None));
            }

            foreach (FrontEnd frontEnd in (FrontEnd[])[FrontEnd.Http, FrontEnd.Gateway])
                await cluster.Connect(frontEnd, user: "root").WatchAsync(KeyRange.Key("key"), new KeyWatchOptions { FromRevision = revision })
                    .FirstAsync(static batch => batch.Events.Count > 0);
        }
        finally
        {
            streams.ForEach(static stream => stream.Dispose());
        }
    });

    private static HttpClient ClientOf(FrontEndCluster cluster) => new(new SocketsHttpHandler { UseProxy = false })
    {
        BaseAddress = new Uri($"http://{cluster.Nodes.Endpoints[0]}"),
        DefaultRequestVersion = HttpVersion.Version20,
        DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
    };

    /// <summary>Authenticates once on the connection, like a proxy that carries authenticated and unauthenticated requests on it.</summary>
    private static async Task LogInAsync(HttpClient proxy)
    {
        using HttpResponseMessage login = await proxy.PostAsJsonAsync("/login", new { user = "root", password = SecuredNode.PasswordOf("root") });
        proxy.DefaultRequestHeaders.Add("token", (await login.Content.ReadFromJsonAsync<JsonElement>()).GetProperty("token").GetString());
        _ = await proxy.GetStringAsync(new Uri("/cluster", UriKind.Relative));
        proxy.DefaultRequestHeaders.Clear();
    }

    private static async Task<HttpResponseMessage> PostAsync(HttpClient client, string path, HttpContent body, CancellationToken cancellationToken)
    {
        using HttpRequestMessage request = new(HttpMethod.Post, new Uri(path, UriKind.Relative))
        {
            Content = body,
            Version = client.DefaultRequestVersion,
            VersionPolicy = client.DefaultVersionPolicy,
        };
        return await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellationToken);
    }

    private static async Task<bool> IsRejectedAsync(HttpClient client, string path, HttpContent body, CancellationToken cancellationToken)
    {
        using HttpResponseMessage response = await PostAsync(client, path, body, cancellationToken);
        return response.StatusCode == HttpStatusCode.TooManyRequests
            || (response.Headers.TryGetValues("grpc-message", out IEnumerable<string>? texts) && texts.Contains("etcdserver: too many requests"));
    }

    /// <summary>A request body that never ends.</summary>
    private sealed class UnfinishedBody : HttpContent
    {
        private readonly TaskCompletionSource _sent = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly byte[] _bytes = Encoding.ASCII.GetBytes("{\"name\":\"".PadRight(RequestBytes, 'x'));

        public UnfinishedBody(bool isGrpc)
        {
            if (!isGrpc) return;
            Headers.ContentType = new("application/grpc");
            _bytes[0] = 0;
            BinaryPrimitives.WriteInt32BigEndian(_bytes.AsSpan(1), RequestBytes);
        }

        public Task Sent => _sent.Task;

        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
            SerializeToStreamAsync(stream, context, CancellationToken.None);

        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context, CancellationToken cancellationToken)
        {
            await stream.WriteAsync(_bytes, cancellationToken);
            await stream.FlushAsync(cancellationToken);
            _sent.SetResult();
            await Task.Delay(Timeout.Infinite, cancellationToken);
        }

        protected override bool TryComputeLength(out long length)
        {
            length = 0;
            return false;
        }
    }
}
