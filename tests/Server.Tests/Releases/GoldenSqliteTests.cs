using System.Text.Json;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Releases;

/// <summary>
/// The SQLite example of 0.6.0 had its own state machine. Its source code (tests/golden/sqlite) opens its data on today's libraries, and today's
/// example imports the rows.
/// </summary>
public sealed class GoldenSqliteTests
{
    private const string Release = "0.6.0-sqlite";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_released_example_serves_its_rows_on_this_engine_and_the_current_example_imports_them(bool isFromBackup)
    {
        using var golden = new GoldenArchive(Release);
        if (isFromBackup)
        {
            Session restore = await Session.Run("snapshot", "restore", golden.PathOf("sqlite.snap"), "--data-dir", golden.PathOf("restored/1"));
            Assert.Equal((0, ""), (restore.ExitCode, restore.Error));
        }

        JsonElement served = JsonElement.Parse(await File.ReadAllTextAsync(golden.PathOf("sqlite.json")));
        long lastOrder = served.GetProperty("last_order").GetInt64();
        using (var old = new Instance(GoldenArchive.ProgramOf("sqlite"),
            golden.PathOf(isFromBackup ? "restored" : "sqlite"), "--scratch", golden.PathOf("scratch")))
        {
            await old.AssertServesAsync(served);
            Assert.Equal(++lastOrder, await old.PlaceAndCancelAsync());
            await old.AssertServesAsync(served);
            await old.Process.KillAsync();
        }

        string file = Assert.Single(Directory.GetFiles(golden.PathOf("scratch"), "scratch-*.db"));
        using var current = new Instance(Path.Combine(AppContext.BaseDirectory, "replicated-sqlite"), golden.PathOf("imported"), "--import", file);
        await current.Process.UntilOutputContainsAsync("Imported");
        await current.AssertServesAsync(served);

        // The newest order was canceled, so only the AUTOINCREMENT counter prevents its ID from being reused.
        Assert.Equal(lastOrder + 1, await current.PlaceAndCancelAsync());
    }

    /// <summary>A single-node cluster of either example.</summary>
    private sealed class Instance : IDisposable
    {
        private readonly HttpClient _http;

        public Instance(string program, string dataRoot, params string[] arguments)
        {
            int[] ports = FreePorts.Take(2);
            File.WriteAllText($"{dataRoot}.toml", $$"""
                [cluster]
                node_id = 1
                listen_address = "127.0.0.1:{{ports[0]}}"
                initial_cluster = [{ id = 1, address = "127.0.0.1:{{ports[0]}}" }]
                db_root_dir = '{{dataRoot}}'
                """);
            _http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri($"http://127.0.0.1:{ports[1]}") };
            Process = RealNode.Run([program, "--urls", $"{_http.BaseAddress}", "--config", $"{dataRoot}.toml", .. arguments]);
        }

        public RealNode Process { get; }

        public async Task AssertServesAsync(JsonElement served)
        {
            await Waiting.UntilAsync(async () => await Record.ExceptionAsync(() => PostAsync("query", new { sql = "SELECT 1" })) is null, () => Process.Output);
            foreach (JsonProperty query in served.GetProperty("queries").EnumerateObject())
            {
                JsonElement rows = (await PostAsync("query", new { sql = query.Name })).GetProperty("values");
                Assert.True(JsonElement.DeepEquals(query.Value, rows), $"{query.Name} returns {rows}, and the release returned {query.Value}");
            }
        }

        /// <returns>The order's ID.</returns>
        public async Task<long> PlaceAndCancelAsync()
        {
            long id = (await PostAsync("orders", new { sku = "tea", count = 1 })).GetProperty("result").GetInt64();
            using HttpResponseMessage canceled = await _http.DeleteAsync($"orders/{id}");
            canceled.EnsureSuccessStatusCode();
            return id;
        }

        public void Dispose()
        {
            Process.Dispose();
            _http.Dispose();
        }

        private async Task<JsonElement> PostAsync(string route, object body)
        {
            using HttpResponseMessage response = await _http.PostAsJsonAsync(route, body);
            return await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonElement>();
        }
    }
}
