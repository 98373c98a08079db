using System.Net;
using System.Text.Json;
using Dapper;
using DEngine.Sqlite.Tests.Provider;
using Microsoft.Data.Sqlite;
using static DEngine.Sqlite.Tests.Provider.ProviderCluster;
using static DEngine.Sqlite.Tests.RemoteSql.RemoteConnectionTests;

namespace DEngine.Sqlite.Tests.RemoteSql;

/// <summary>What the web UI learns about a database.</summary>
public sealed class DatabasePageTests
{
    [Fact]
    public async Task Any_node_shows_each_replica_with_its_running_and_slow_statements_without_values()
    {
        await using ProviderCluster cluster = await StartAsync($"{Schema}; INSERT INTO notes VALUES (1, 'abcd')", 3, new EngineServices().WithHttpApi());
        var admin = new Operator(cluster.Nodes);
        await cluster.Open(2).ExecuteScalarAsync($"{Numbers} SELECT max(i), 'secret' FROM (SELECT i FROM n LIMIT 2000000)");
        Task write = cluster.Open(3).ExecuteAsync($"{Numbers} INSERT INTO notes (text) SELECT 'secret' FROM n WHERE i < 0");
        JsonElement card = default;
        await Waiting.UntilAsync(async () => Replicas(card = await CardAsync()).Count(IsRunningWrite) == 3 && Table(card).TryGetProperty("rows", out _));

        Assert.DoesNotContain("secret", card.GetRawText(), StringComparison.Ordinal);
        Assert.Equal((1, 5), (Table(card).GetProperty("rows").GetInt32(), Table(card).GetProperty("bytes").GetInt32()));
        Assert.Contains("SELECT max(i), ? FROM", Replicas(card).ElementAt(1).GetProperty("statements").GetRawText(), StringComparison.Ordinal);
        await cluster.Nodes[1].CancelCommandAsync("db", Replicas(card).First().GetProperty("backlog").GetProperty("running_index").GetInt64());
        await Assert.ThrowsAsync<SqliteException>(() => write);
        await cluster.Nodes.StopNodeAsync(3);
        Assert.False((await CardAsync()).GetProperty("replicas")[2].TryGetProperty("report", out _));

        async Task<JsonElement> CardAsync() => JsonElement.Parse(await admin.GetAsync(1, "/ui/services")).GetProperty("services")[0];

        static JsonElement Table(JsonElement card) => card.GetProperty("outline").GetProperty("tables")[0];

        static IEnumerable<JsonElement> Replicas(JsonElement card) => card.GetProperty("replicas").EnumerateArray()
            .Where(replica => replica.TryGetProperty("report", out _)).Select(replica => replica.GetProperty("report"));

        static bool IsRunningWrite(JsonElement replica) => replica.GetProperty("backlog").TryGetProperty("running_index", out _)
            && replica.GetProperty("statements").EnumerateArray().Any(statement =>
                !statement.TryGetProperty("age_ms", out _) && statement.GetProperty("sql").GetString()!.Contains("INSERT", StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_query_box_only_reads_and_is_closed_to_other_web_pages()
    {
        await using ProviderCluster cluster = await StartAsync(Schema, services: new EngineServices().WithHttpApi());
        cluster.Serve();
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false }) { DefaultRequestHeaders = { { "Origin", "http://page.test" } } };
        Assert.Contains("web pages", (await QueryAsync("SELECT 1", HttpStatusCode.BadRequest)).GetRawText(), StringComparison.Ordinal);

        http.DefaultRequestHeaders.Add("DEngine-Page", "1");
        Assert.Contains("readonly", (await QueryAsync("INSERT INTO notes DEFAULT VALUES", HttpStatusCode.BadRequest)).GetRawText(), StringComparison.Ordinal);
        JsonElement endless = await QueryAsync($"{Numbers} SELECT i FROM n", HttpStatusCode.OK);
        Assert.Equal((100, true), (endless.GetProperty("rows").GetArrayLength(), endless.GetProperty("has_more").GetBoolean()));

        async Task<JsonElement> QueryAsync(string sql, HttpStatusCode expected)
        {
            using HttpResponseMessage response = await http.PostAsJsonAsync($"http://{cluster.Nodes.Endpoints[0]}/ui/query", new { name = "db", sql });
            Assert.Equal(expected, response.StatusCode);
            return JsonElement.Parse(await response.Content.ReadAsStringAsync());
        }
    }
}
