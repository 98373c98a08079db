using System.Text.Json;
using DEngine.Protocol.Messages;

namespace DEngine.Server.Tests.Access;

/// <summary>
/// Tests the context that a query receives in addition to the state: the caller, the cluster's elapsed time (<c>Time</c>) and its UTC
/// date and time (<c>UtcNow</c>).
/// </summary>
public sealed class QueryContextTests
{
    [Fact]
    public async Task A_query_sees_the_same_caller_as_a_command_through_every_API()
    {
        await using EmbeddedTestCluster cluster = await StartAsync(1);
        await using (var anonymous = DEngineClient.Connect(cluster.Endpoints[0])) Assert.Null((await anonymous.Service("desk").QueryAsync(new Look())).Caller);
        await SecuredNode.SecureAsync(cluster[1].Client.Auth);
        await cluster[1].Client.Auth.GrantServicePermissionAsync("app", "desk", ServiceAccess.Commands | ServiceAccess.Queries);
        Assert.Null((await cluster[1].Service("desk").QueryAsync(new Look())).Caller);

        await using var app = new DEngineClient(new DEngineClientOptions
        {
            Endpoints = [cluster.Endpoints[0]],
            RequestTimeout = Waiting.Limit,
            User = "app",
            Password = SecuredNode.PasswordOf("app"),
        });
        Assert.Equal("app", (await app.Service("desk").SendAsync(new Stamp())).Caller);
        Assert.Equal("app", (await app.Service("desk").QueryAsync(new Look())).Caller);

        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri($"http://{cluster.Endpoints[0]}") };
        using HttpResponseMessage login = await http.PostAsJsonAsync("/login", new { user = "app", password = SecuredNode.PasswordOf("app") });
        http.DefaultRequestHeaders.Add("Authorization", (await login.Content.ReadFromJsonAsync<JsonElement>()).GetProperty("token").GetString());
        using HttpResponseMessage response = await http.PostAsJsonAsync("/machines/desk/Look", new { });
        Assert.Equal("app", (await response.Content.ReadFromJsonAsync<Seen>())!.Caller);
    }

    [Fact]
    public async Task The_time_of_a_query_advances_at_every_node_and_is_never_before_a_command_that_it_sees()
    {
        await using EmbeddedTestCluster cluster = await StartAsync(3);
        for (uint node = 1; node <= 3; node++)
        {
            IServiceClient desk = cluster[node].Service("desk");
            Seen stamped = await desk.SendAsync(new Stamp());
            Seen seen = await desk.QueryAsync(new Look());
            Assert.InRange(seen.Time, stamped.Time, stamped.Time + Waiting.Limit);

            // An idle leader writes an entry only every two seconds, so these times cannot come from entries.
            HashSet<TimeSpan> times = [];
            using var timeout = new CancellationTokenSource(Waiting.Limit);
            while (times.Count < 100) times.Add((seen = await desk.QueryAsync(new Look(), ReadConsistency.Eventual, timeout.Token)).Time);
            Assert.InRange(seen.Date, stamped.Date - TimeSpan.FromSeconds(1), stamped.Date + Waiting.Limit);
        }
    }

    private static async Task<EmbeddedTestCluster> StartAsync(int nodes)
    {
        var services = new EngineServices { StateMachines = { ["desk"] = () => new Desk() }, RequestTimeout = Waiting.Limit };
        EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(nodes, services.WithHttpApi());
        await cluster.WaitForLeaderAsync();
        return cluster;
    }

    internal sealed record Stamp : ICommand<Seen>;

    internal sealed record Look : IQuery<Seen>;

    internal sealed record Seen(string? Caller, TimeSpan Time, DateTimeOffset Date);

    private sealed class Desk : ReplicatedService<int>
    {
        public Desk()
            : base(0)
        {
            AddCommand<Stamp, Seen>((count, _, context) => (count + 1, new Seen(context.Caller, context.Time, context.UtcNow))).Expose();
            AddQuery<Look, Seen>((_, _, context) => new Seen(context.Caller, context.Time, context.UtcNow)).Expose();
        }
    }
}
