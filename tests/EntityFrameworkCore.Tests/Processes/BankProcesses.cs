using System.Collections.Concurrent;
using System.Text.Json;

namespace DEngine.EntityFrameworkCore.Tests.Processes;

/// <summary>Three processes of the <see cref="BankApplication"/>, and the transfers that they have acknowledged.</summary>
internal class BankProcesses() : ApplicationProcesses("DEngine.EntityFrameworkCore.Tests")
{
    private int _sent;

    public ConcurrentDictionary<string, bool> Acknowledged { get; } = [];

    public async Task OpenAsync()
    {
        StartRemaining();
        foreach (int node in Nodes) await TransferAsync(10, node);
    }

    /// <summary>Each attempt has its own note, so a note with more than two entries shows a save that was applied twice.</summary>
    public async Task TransferAsync(int count, int at)
    {
        for (int i = 0; i < count; i++)
        {
            string note = "";
            await UntilOkAsync(() => Http.PostAsync(Web(at, $"transfers/{note = $"t{Interlocked.Increment(ref _sent)}"}"), null));
            Acknowledged[note] = true;
        }
    }

    public Task UntilMoreTransfersAsync()
    {
        int goal = Acknowledged.Count + 30;
        return Waiting.UntilAsync(() => Acknowledged.Count >= goal, Logs, 2 * Waiting.Limit);
    }

    public Task<JsonElement> RequestAsync(HttpMethod method, int node, string path) => UntilOkAsync(() => TryRequestAsync(method, node, path));

    public async Task<HttpResponseMessage> TryRequestAsync(HttpMethod method, int node, string path)
    {
        using var request = new HttpRequestMessage(method, Web(node, path));
        return await Http.SendAsync(request);
    }

    /// <returns>The number of transfers.</returns>
    public async Task<int> AssertBalancedAsync(int node, int migrations = 1)
    {
        JsonElement state = await RequestAsync(HttpMethod.Get, node, "state");
        Account[] accounts = state.GetProperty("accounts").Deserialize<Account[]>(JsonSerializerOptions.Web)!;
        Assert.Equal(migrations, state.GetProperty("migrations").GetArrayLength());
        Assert.Equal(BankApplication.Total, accounts.Sum(account => account.Balance));
        Assert.All(accounts, account => Assert.Equal(BankApplication.Total / BankApplication.Accounts, account.Balance - account.Entries.Sum(e => e.Amount)));
        Dictionary<string, int> notes = accounts.SelectMany(account => account.Entries).CountBy(entry => entry.Note).ToDictionary();
        Assert.All(notes.Values, entries => Assert.Equal(2, entries));
        return notes.Count;
    }

    public async Task AssertAllTransfersAsync(int migrations = 1)
    {
        foreach (int node in Nodes)
        {
            await AssertBalancedAsync(node, migrations);
            string state = (await RequestAsync(HttpMethod.Get, node, "state")).GetRawText();
            Assert.All(Acknowledged.Keys, note => Assert.Contains($"\"{note}\"", state, StringComparison.Ordinal));
        }
    }

    protected override Task SendLoadAsync(int node) => TransferAsync(1, node);
}
