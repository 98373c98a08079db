using System.Net;
using System.Text.RegularExpressions;
using DEngine.Server.Tests.Processes;
using static DEngine.Tests.Shared.ApplicationProcesses;

namespace DEngine.Sqlite.Tests.Processes;

/// <summary>Three real processes have equal disks, which therefore fill up together.</summary>
public sealed class FullDiskTests : IDisposable
{
    private const int Megabytes = 100, NoteBytes = 200_000;

    private readonly ShopProcesses _shop = new();

    public void Dispose() => _shop.Dispose();

    [SmallDiskFact]
    public async Task Nodes_that_have_filled_their_disks_recover_by_deleting_rows_and_lose_nothing()
    {
        foreach (int node in Nodes) _shop.Start(node, around: new SmallDisk(_shop.RootOf(node), Megabytes).Around());
        await _shop.OpenAsync();
        for (int round = 0; round < TestSize.Of(1, 3); round++)
        {
            await FillAsync();
            long[] orders = [.. _shop.Acknowledged.Keys.Order()];
            Assert.InRange(orders.Length, 150, 600);
            await _shop.AssertAllRowsAsync();
            foreach (long order in orders.Where(order => order % 10 != 0)) await _shop.CancelAsync(order, at: 2);

            await _shop.PlaceAsync(50, at: 3, NoteBytes);
            await _shop.CommandLineAsync("put", "key", "value", "--endpoints", _shop.EndpointOf(1));
            await _shop.AssertAllRowsAsync();
        }

        Assert.All(Nodes, node => Assert.DoesNotContain("has halted", _shop[node].Output));
    }

    [SmallDiskFact]
    public async Task A_follower_that_missed_a_deletion_catches_up_on_full_disks_even_after_the_others_have_restarted()
    {
        _shop.RetainedEntries = 5_000;
        foreach (int node in Nodes) _shop.Start(node, around: new SmallDisk(_shop.RootOf(node), Megabytes).Around(runsTwice: true));
        await _shop.OpenAsync();
        await FillAsync();
        await _shop.AssertAllRowsAsync();
        Assert.InRange(_shop.Acknowledged.Count, 150, 600);

        // A shell keeps the small disk mounted, and restarts the node when it exits. Suspending that shell keeps the killed follower down.
        int follower = await _shop.FollowerAsync();
        int[] others = [.. Nodes.Where(node => node != follower)];
        await _shop[follower].SignalAsync("STOP");
        await _shop[follower].SignalChildAsync("KILL");
        foreach (int node in others)
        {
            await _shop.CancelAsync(_shop.Acknowledged.Keys.Max(), at: node);
            await _shop[node].SignalChildAsync("KILL");
            await _shop.QueryAsync(node, "SELECT 1");
        }

        await _shop[follower].SignalAsync("CONT");
        await _shop.AssertAllRowsAsync();
    }

    [SmallDiskFact]
    public async Task A_leader_reports_that_a_snapshot_does_not_fit_and_sends_it_after_deletions()
    {
        foreach (int node in Nodes) _shop.Start(node, around: new SmallDisk(_shop.RootOf(node), Megabytes).Around(runsTwice: true));
        await _shop.OpenAsync();
        int follower = await _shop.FollowerAsync(), other = (follower % 3) + 1;
        await _shop[follower].SignalAsync("STOP");
        await _shop[follower].SignalChildAsync("KILL");
        await _shop.PlaceAsync(300, other, NoteBytes);
        await _shop[follower].SignalAsync("CONT");
        await Waiting.UntilAsync(() => Nodes.Any(node => _shop[node].Output.Contains("lacks disk space to prepare a snapshot", StringComparison.Ordinal)));

        foreach (long order in _shop.Acknowledged.Keys.Where(order => order % 4 != 0)) await _shop.CancelAsync(order, other);
        await _shop.AssertAllRowsAsync();
        Assert.All(Nodes, node => Assert.DoesNotContain("has halted", _shop[node].Output));
    }

    [SmallDiskFact]
    [Trait("Size", "Long")]
    public async Task Deletions_that_do_not_fit_during_a_backup_resume_when_it_has_ended()
    {
        // Each deletion writes 3 MB to the write-ahead log, which cannot be truncated while the backup is being read.
        await File.WriteAllTextAsync(_shop.PathOf("migration.sql"), """
            CREATE TABLE audit (text); INSERT INTO audit VALUES (zeroblob(3000000));
            CREATE TRIGGER audited AFTER DELETE ON orders BEGIN UPDATE audit SET text = randomblob(3000000); END
            """);
        foreach (int node in Nodes) _shop.Start(node, "DEngine.Sqlite.Tests", new SmallDisk(_shop.RootOf(node), Megabytes).Around());
        await _shop.OpenAsync();
        await FillAsync();
        int leader = await _shop.LeaderAsync();
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false, MaxResponseDrainSize = 0 });
        Task deletions;
        using (HttpResponseMessage backup = await http.GetAsync($"http://{_shop.EndpointOf(leader)}/snapshot", HttpCompletionOption.ResponseHeadersRead))
        {
            backup.EnsureSuccessStatusCode();
            deletions = Task.WhenAll(_shop.Acknowledged.Keys.Order().Take(30).Select(order => _shop.CancelAsync(order, leader)).ToList());
            await _shop[leader].UntilOutputContainsAsync("The disk that holds the database");
        }

        await deletions;
        await _shop.AssertAllRowsAsync();
    }

    [SmallDiskFact]
    [Trait("Size", "Long")]
    public async Task A_migration_that_does_not_fit_can_be_skipped()
    {
        await File.WriteAllTextAsync(_shop.PathOf("migration.sql"), "");
        foreach (int node in Nodes) _shop.Start(node, "DEngine.Sqlite.Tests", new SmallDisk(_shop.RootOf(node), Megabytes).Around(runsTwice: true));
        await _shop.OpenAsync();
        await _shop.PlaceAsync(100, at: 1, NoteBytes);
        await File.WriteAllTextAsync(_shop.PathOf("migration.sql"), "CREATE TABLE copies AS SELECT note FROM orders, (VALUES (1), (2), (3), (4), (5))");
        foreach (int node in Nodes)
        {
            await _shop[node].SignalChildAsync("KILL");
            await _shop.QueryAsync(node, "SELECT 1");
        }

        Match halt = Match.Empty;
        await Waiting.UntilAsync(async () =>
        {
            using RealNode raise = RealNode.Run([RealNode.Executable, "machine", "raise", "shop", "--endpoints", _shop.EndpointOf(1)]);
            await raise.WaitForExitAsync();
            return (halt = Regex.Match(_shop[1].Output, @"The disk that holds the database .*machine skip shop (\d+)")).Success;
        });
        await _shop.CommandLineAsync("put", "key", "value", "--endpoints", _shop.EndpointOf(2));
        await _shop.CommandLineAsync("machine", "skip", "shop", halt.Groups[1].Value, "--endpoints", _shop.EndpointOf(2));
        await _shop.PlaceAsync(10, at: 3, NoteBytes);
        await _shop.AssertAllRowsAsync();
    }

    /// <summary>A rejection can be temporary while a node drops its log, so the disks count as full only after many in a row.</summary>
    private Task FillAsync() => Task.WhenAll(Enumerable.Range(0, 6).Select(async caller =>
    {
        int rejections = 0;
        await Waiting.UntilAsync(
            async () => (rejections = await _shop.TryPlaceAsync((caller % 3) + 1, NoteBytes) == HttpStatusCode.InsufficientStorage ? rejections + 1 : 0) == 100,
            () => _shop[1].Output,
            3 * Waiting.Limit);
    }));
}
