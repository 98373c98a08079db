using System.Collections.Concurrent;
using System.Net;
using System.Text.Json;

namespace DEngine.Sqlite.Tests.Processes;

/// <summary>Three processes of examples/sqlite, and the orders that they have acknowledged.</summary>
internal sealed class ShopProcesses() : ApplicationProcesses("replicated-sqlite")
{
    private const int Stock = 1_000_000;

    private int _sent;

    /// <summary>The note of each acknowledged order, by its ID.</summary>
    public ConcurrentDictionary<long, string> Acknowledged { get; } = [];

    /// <summary>Starts the nodes that have not run yet, and places some orders.</summary>
    public async Task OpenAsync()
    {
        StartRemaining();
        await UntilOkAsync(() => Http.PostAsJsonAsync(Web(1, "stock"), new { sku = "tea", count = Stock }));
        await PlaceAsync(30, at: 2);
    }

    /// <summary>Each attempt has its own note, so a note that appears twice shows a command that was applied twice.</summary>
    public async Task PlaceAsync(int orders, int at, int noteBytes = 0)
    {
        for (int i = 0; i < orders; i++)
        {
            string note = "";
            JsonElement reply = await UntilOkAsync(() => Http.PostAsJsonAsync(
                Web(at, "orders"), new { sku = "tea", count = 1, note = note = $"attempt {Interlocked.Increment(ref _sent)}".PadRight(noteBytes) }));
            long id = reply.GetProperty("result").GetInt64();
            Assert.True(Acknowledged.TryAdd(id, note.TrimEnd()), $"The order ID {id} was acknowledged twice.");
        }
    }

    /// <summary>Places one order without retrying it, and returns the status.</summary>
    public async Task<HttpStatusCode> TryPlaceAsync(int at, int noteBytes)
    {
        string note = $"attempt {Interlocked.Increment(ref _sent)}";
        using HttpResponseMessage response = await Http.PostAsJsonAsync(Web(at, "orders"), new { sku = "tea", count = 1, note = note.PadRight(noteBytes) });
        if (response.IsSuccessStatusCode) Acknowledged[(await response.Content.ReadFromJsonAsync<JsonElement>()).GetProperty("result").GetInt64()] = note;
        return response.StatusCode;
    }

    public async Task CancelAsync(long order, int at)
    {
        await UntilOkAsync(() => Http.DeleteAsync(Web(at, $"orders/{order}")));
        Acknowledged.TryRemove(order, out _);
    }

    public Task UntilMoreOrdersAsync(int orders)
    {
        int goal = Acknowledged.Count + orders;
        return Waiting.UntilAsync(() => Acknowledged.Count >= goal, Logs, 2 * Waiting.Limit);
    }

    public async Task<JsonElement[]> QueryAsync(int node, string sql) =>
        [.. (await UntilOkAsync(() => Http.PostAsJsonAsync(Web(node, "query"), new { sql }))).GetProperty("values").EnumerateArray()];

    public async Task AssertAllRowsAsync()
    {
        foreach (int node in Nodes)
        {
            JsonElement[] rows = await QueryAsync(node, "SELECT id, rtrim(note), stock FROM orders JOIN products USING (sku)");
            Assert.Subset(rows.Select(row => KeyValuePair.Create(row[0].GetInt64(), row[1].GetString()!)).ToHashSet(), Acknowledged.ToHashSet());
            Assert.Equal(rows.Length, rows.DistinctBy(row => row[1].GetString()).Count());

            // The test may have sent the stock twice, after an unknown outcome.
            Assert.Equal(0, (rows[0][2].GetInt64() + rows.Length) % Stock);
        }
    }

    protected override Task SendLoadAsync(int node) => PlaceAsync(1, node);
}
