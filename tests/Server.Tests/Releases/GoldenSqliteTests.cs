using System.Net.Http.Json;
using System.Text.Json;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Releases;

/// <summary>Today's examples/sqlite opens the data that the example of each release from 0.6.0 on has stored (tests/golden/README.md).</summary>
public sealed class GoldenSqliteTests
{
    public static TheoryData<string> Names => [.. GoldenArchive.NamesOf("sqlite")];

    [Theory]
    [MemberData(nameof(Names))]
    public async Task A_released_data_directory_keeps_every_row(string name)
    {
        using var golden = new GoldenArchive(name);
        await AssertServesAsync(golden, golden.PathOf("sqlite"));
    }

    [Theory]
    [MemberData(nameof(Names))]
    public async Task A_released_backup_restores_every_row(string name)
    {
        using var golden = new GoldenArchive(name);
        Session restore = await Session.Run("snapshot", "restore", golden.PathOf("sqlite.snap"), "--data-dir", golden.PathOf("restored/1"));
        Assert.Equal((0, ""), (restore.ExitCode, restore.Error));
        await AssertServesAsync(golden, golden.PathOf("restored"));
    }

    private static async Task AssertServesAsync(GoldenArchive golden, string dataRoot)
    {
        int[] ports = FreePorts.Take(2);
        await File.WriteAllTextAsync(golden.PathOf("n1.toml"), $$"""
            [cluster]
            node_id = 1
            listen_address = "127.0.0.1:{{ports[0]}}"
            initial_cluster = [{ id = 1, address = "127.0.0.1:{{ports[0]}}" }]
            db_root_dir = '{{dataRoot}}'
            """);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri($"http://127.0.0.1:{ports[1]}") };
        using RealNode shop = RealNode.Run(
            Path.Combine(AppContext.BaseDirectory, "replicated-sqlite"), "--urls", $"{http.BaseAddress}", "--config", golden.PathOf("n1.toml"), "--scratch", golden.PathOf("scratch"));
        await Waiting.UntilAsync(async () => await Record.ExceptionAsync(() => PostAsync(http, "query", new { sql = "SELECT 1" })) is null, () => shop.Said);

        JsonElement served = JsonElement.Parse(await File.ReadAllTextAsync(golden.PathOf("sqlite.json")));
        foreach (JsonProperty query in served.GetProperty("queries").EnumerateObject())
        {
            JsonElement rows = (await PostAsync(http, "query", new { sql = query.Name })).GetProperty("values");
            Assert.True(JsonElement.DeepEquals(query.Value, rows), $"{query.Name} returns {rows}, and the release returned {query.Value}");
        }

        // The newest order was canceled, so only the stored AUTOINCREMENT counter prevents its id from being reused.
        JsonElement placed = await PostAsync(http, "orders", new { sku = "tea", count = 1 });
        Assert.Equal(served.GetProperty("last_order").GetInt64() + 1, placed.GetProperty("result").GetInt64());
    }

    private static async Task<JsonElement> PostAsync(HttpClient http, string route, object body)
    {
        using HttpResponseMessage response = await http.PostAsJsonAsync(route, body);
        return await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonElement>();
    }
}
