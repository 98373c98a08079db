using System.Collections.Concurrent;
using System.Text.Json;
using DEngine.Protocol.Identity;

namespace DEngine.Server.Tests.Releases;

/// <summary>
/// The steps of docs/operating/upgrading.md, for an application with a service, a database, a durable state machine and an EF Core context. The expected
/// results of the commands are those that the last release has recorded in its golden data.
/// </summary>
public sealed class RollingApplicationUpdateTests : IDisposable
{
    private readonly MixedApplication _app = new();
    private readonly string[] _notebookResults = ReadResults("database"), _ledgerResults = ReadResults("ef-core");

    /// <summary>For each acknowledged write, the lines that the state must contain.</summary>
    private readonly ConcurrentQueue<string[]> _acknowledged = new();

    [ReleasedFact]
    public async Task An_application_is_updated_under_writes_with_the_same_results_and_can_roll_back_until_the_upgrade()
    {
        await Task.WhenAll(MixedApplication.Nodes.Select(node => _app.StartAsync(node, isReleased: true, version: 1)));
        foreach (int node in MixedApplication.Nodes) await _app.UntilAsync(node, "ready", "true");
        await _app.UntilAsync(1, "ledger/migrate/UniqueNames");

        using var stop = new CancellationTokenSource();
        Task writing = WriteAsync(stop.Token);
        try
        {
            await UpdateAndRollBackAsync();
            await UpgradeAsync();
        }
        finally
        {
            await stop.CancelAsync();
            await writing;
        }

        await _app.UntilAsync(1, "settled", "true");
        string[] state = await _app.GetLinesAsync(1, "state");
        Assert.Empty(_acknowledged.SelectMany(lines => lines).Except(state));
        Assert.Distinct(state.Where(line => line.StartsWith("reminder", StringComparison.Ordinal)));
        foreach (int node in MixedApplication.Nodes)
        {
            Assert.Equal(state, await _app.GetLinesAsync(node, "state"));
            _app.AssertNotHalted(node);
        }
    }

    public void Dispose() => _app.Dispose();

    private static string[] ReadResults(string kind)
    {
        using var golden = new GoldenArchive($"{LastRelease.Version}-{kind}");
        return File.ReadAllLines(golden.PathOf("results.txt"));
    }

    private async Task UpdateAndRollBackAsync()
    {
        await RestartAsync(1, isReleased: false, version: 1);
        await AssertReleasedResultsAsync("current leader", leader: 1, senders: [1, 2]);
        await AssertReleasedResultsAsync("released leader", leader: 2, senders: [1, 2]);
        await AssertTransactionNeedsUpgradeAsync(node: 1);

        // The current code loads a snapshot of the release.
        await RestartAsync(3, isReleased: false, version: 2, copiesFrom: 2);
        await RestartAsync(2, isReleased: false, version: 2);

        // The release loads a snapshot of the current code, and then opens a directory that the current code has written.
        await RestartAsync(1, isReleased: true, version: 2, copiesFrom: 3);
        await RestartAsync(2, isReleased: true, version: 2);

        // Both releases apply the migrations.
        await _app.AdministerAsync(3, "notebook/raise", "2");
        await _app.UntilAsync(3, "notebook/migrate", "migration: 2");
        await _app.UntilAsync(3, "ledger/migrate/DropFax");
        await AssertReleasedResultsAsync("rolled back", leader: 3, senders: [1, 3]);
        await _app.AdministerAsync(3, "upgrade", LastRelease.Level);
    }

    private async Task UpgradeAsync()
    {
        await RestartAsync(1, isReleased: false, version: 2);
        await RestartAsync(2, isReleased: false, version: 2);
        await AssertTransactionNeedsUpgradeAsync(node: 2);
        await _app.AdministerAsync(3, "upgrade", $"{FeatureLevel.Newest}");
        foreach (int node in MixedApplication.Nodes) _acknowledged.Enqueue(await _app.GetLinesAsync(node, "ledger/transact/upgraded"));
        await _app.UntilAsync(1, "ledger/migrate/AddRegion");
        await AssertReleasedResultsAsync("upgraded", leader: 1, senders: [2]);
        await RestartAsync(3, isReleased: false, version: 2);
    }

    private async Task AssertTransactionNeedsUpgradeAsync(int node) =>
        Assert.Contains("`dengine upgrade`", Assert.Single(await _app.GetLinesAsync(node, "ledger/transact/early")), StringComparison.Ordinal);

    private async Task AssertReleasedResultsAsync(string round, int leader, int[] senders)
    {
        await _app.UntilAsync(leader, "lead");
        foreach (int node in senders)
        {
            Assert.Equal(_notebookResults, await _app.GetLinesAsync(node, "notebook/write"));
            Assert.Equal(_ledgerResults, await _app.GetLinesAsync(node, $"ledger/write/{round} {node}"));
        }
    }

    /// <param name="node">The node to restart.</param>
    /// <param name="isReleased">Whether the node then runs the last release.</param>
    /// <param name="version">The application's version.</param>
    /// <param name="copiesFrom">If set, the node loses its data, and receives a snapshot from this leader.</param>
    private async Task RestartAsync(int node, bool isReleased, int version, int? copiesFrom = null)
    {
        await UntilWrittenAsync();
        await _app.StopAsync(node);
        if (copiesFrom is not null) _app.DeleteData(node);
        await UntilWrittenAsync();
        await _app.StartAsync(node, isReleased, version);
        if (copiesFrom is { } leader) await _app.AdministerAsync(leader, $"replace/{node}");
        await _app.UntilAsync(node, "ready", "true");
    }

    private Task UntilWrittenAsync()
    {
        int count = _acknowledged.Count + 10;
        return Waiting.UntilAsync(() => Task.FromResult(_acknowledged.Count >= count), _app.Logs);
    }

    private async Task WriteAsync(CancellationToken stop)
    {
        for (int number = 1; !stop.IsCancellationRequested; number++)
        {
            if (await _app.TryPostAsync((number % 3) + 1, $"add/{number}") is { } lines) _acknowledged.Enqueue(JsonSerializer.Deserialize<string[]>(lines)!);
            await Task.Delay(20, CancellationToken.None);
        }
    }
}
