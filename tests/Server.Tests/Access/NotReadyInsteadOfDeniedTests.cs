using System.Net;
using System.Text.Json;
using DEngine.Etcd.Rpc;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Processes;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace DEngine.Server.Tests.Access;

/// <summary>A node whose users are outdated or missing reports that it is not ready, and does not blame valid credentials.</summary>
public sealed class NotReadyInsteadOfDeniedTests : IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    public void Dispose() => _http.Dispose();

    [Fact]
    public async Task Every_API_of_a_node_that_has_missed_a_new_password_and_role_is_unavailable()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(3, new EngineServices().WithEtcdApi());
        await SecuredNode.SecureAsync(cluster[3].Client.Auth);
        await cluster[3].Client.GetAsync("any");
        await cluster.StopNodeAsync(3);
        await cluster[1].Client.Auth.ChangePasswordAsync("root", "changed");
        await cluster[1].Client.Auth.GrantRoleAsync("app", "root");
        object credentials = new { name = "root", password = "changed" };
        for (uint node = 1; node <= 2; node++) await cluster.StopNodeAsync(node);
        await cluster.StartNodeAsync(3);
        string outdated = $"http://{cluster.Endpoints[2]}";
        using HttpResponseMessage login = await _http.PostAsJsonAsync(
            new Uri($"{outdated}/v3/auth/authenticate"), new { name = "app", password = SecuredNode.PasswordOf("app") });
        string token = (await login.Content.ReadFromJsonAsync<JsonElement>()).GetProperty("token").GetString()!;

        (string Path, object? Body)[] requests =
        [
            ("/login", new { user = "root", password = "changed" }), ("/get?key=k&consistency=eventual", null), ("/snapshot", null),
            ("/put", new { key = "k", value = "v" }), ("/v3/auth/authenticate", credentials),
            ("/v3/kv/range", new { key = "aw==", serializable = true }),
        ];
        HttpStatusCode[] statuses = await Task.WhenAll(requests.Select(request => SendAsync(outdated + request.Path, request.Body, token)));
        Assert.Equal(requests.Select(request => (request.Path, HttpStatusCode.ServiceUnavailable)), requests.Select(request => request.Path).Zip(statuses));

        using GrpcChannel channel = GrpcChannel.ForAddress(outdated, new GrpcChannelOptions { HttpClient = _http });
        RpcException range = await Assert.ThrowsAsync<RpcException>(
            async () => await new KV.KVClient(channel).RangeAsync(new RangeRequest { Key = ByteString.CopyFromUtf8("k") }, [new("token", token)]));
        Assert.Equal(StatusCode.Unavailable, range.StatusCode);

        // The web UI shows its sign-in form only after a 401.
        Assert.Equal(HttpStatusCode.Unauthorized, await SendAsync($"{outdated}/ui/state", body: null, token: null));
    }

    [Fact]
    public async Task The_command_line_skips_empty_nodes_and_reports_the_lost_quorum()
    {
        using RealCluster cluster = await RealCluster.StartAsync(3);
        foreach (string[] step in (string[][])[["user", "add", "root:secret"], ["auth", "enable"]]) Assert.Equal(0, (await cluster.Run(step)).ExitCode);
        string[] asRoot = ["--user", "root:secret", "--timeout", $"{RealCluster.WaitLimit.TotalSeconds}", "--endpoints"];
        Assert.Equal(0, (await Session.Run(["put", "k", "v", .. asRoot, cluster.Addresses[2]])).ExitCode);
        using HttpResponseMessage login = await _http.PostAsJsonAsync(
            new Uri($"http://{cluster.Addresses[2]}/login"), new { user = "root", password = "secret" });
        string token = (await login.Content.ReadFromJsonAsync<JsonElement>()).GetProperty("token").GetString()!;
        for (int node = 1; node <= 2; node++) await cluster[node].KillAsync();
        for (int node = 1; node <= 2; node++)
        {
            Directory.Delete(cluster.DataOf(node), recursive: true);
            cluster.Start(node);
            await cluster[node].UntilOutputContainsAsync("listens on");
            await RealCluster.UntilAsync(
                async () => await SendAsync($"http://{cluster.Addresses[node - 1]}/cluster", null, null) == HttpStatusCode.Unauthorized);
        }

        foreach (string path in (string[])["/cluster", "/ui/state", "/snapshot"])
            Assert.Equal(HttpStatusCode.ServiceUnavailable, await SendAsync($"http://{cluster.Addresses[0]}{path}", body: null, $"Bearer {token}"));

        Session shown = await Session.Run(["cluster", .. asRoot, cluster.Endpoints]);
        Session written = await Session.Run(["put", "k", "v", .. asRoot, cluster.Endpoints]);

        Assert.Contains(cluster.Addresses[2], shown.Out, StringComparison.Ordinal);
        Assert.Contains("the cluster has no quorum", written.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_command_line_with_a_user_still_shows_a_cluster_without_quorum_and_authentication()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(2, new EngineServices().WithEtcdApi());
        await cluster.StopNodeAsync(2);

        // Every release of the CLI continues without a token after this error code.
        using HttpResponseMessage login = await _http.PostAsJsonAsync(
            new Uri($"http://{cluster.Endpoints[0]}/login"), new { user = "root", password = "secret" });
        Assert.Equal(ErrorCodes.AuthNotEnabled, (await login.Content.ReadFromJsonAsync<JsonElement>()).GetProperty("error").GetString());

        Session shown = await Session.Run(
            "cluster", "--user", "root:secret", "--timeout", $"{RealCluster.WaitLimit.TotalSeconds}", "--endpoints", cluster.Endpoints[0]);

        Assert.Contains(cluster.Endpoints[1], shown.Out, StringComparison.Ordinal);
    }

    private async Task<HttpStatusCode> SendAsync(string url, object? body, string? token)
    {
        using HttpRequestMessage request = new(body is null ? HttpMethod.Get : HttpMethod.Post, url);
        if (body is not null) request.Content = JsonContent.Create(body);
        if (token is not null) request.Headers.TryAddWithoutValidation("Authorization", token);
        using HttpResponseMessage response = await _http.SendAsync(request);
        return response.StatusCode;
    }
}
