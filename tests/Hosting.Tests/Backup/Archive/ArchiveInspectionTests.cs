using DEngine.Configuration;
using DEngine.Core.StateMachine;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Archive;

/// <summary>
/// An operator can check a backup archive before it is needed, and read from it who has changed what. An archive consists of full backups
/// (*.snap) and runs (*.log), which are files of consecutive log entries. A span is an unbroken range of revisions that can be restored.
/// </summary>
public sealed class ArchiveInspectionTests : IDisposable
{
    private readonly TestArchiveDirectory _place = new();

    public void Dispose() => _place.Dispose();

    [Fact]
    public async Task Verify_names_every_corrupt_truncated_and_missing_file_and_continues_from_the_next_full_backup()
    {
        long last = await WriteTwoFullBackupsAsync();
        string[] fulls = _place.FilesOf("*.snap"), runs = _place.FilesOf("*.log");
        ArchiveReport sound = await VerifyAsync();
        Assert.Equal((true, 2, last - FirstOf(fulls[0])), (sound.IsSound, sound.FullBackups, sound.Entries));
        Assert.Empty(sound.Findings);

        await File.WriteAllBytesAsync(runs[0], (await File.ReadAllBytesAsync(runs[0]))[..^1]);
        await File.AppendAllTextAsync(runs[1], "x");
        ArchiveReport corrupted = await VerifyAsync();
        Assert.Equal((false, 2, last - FirstOf(fulls[1])), (corrupted.IsSound, corrupted.FullBackups, corrupted.Entries));
        AssertNames(corrupted, runs[0], runs[1]);

        await File.WriteAllBytesAsync(fulls[0], (await File.ReadAllBytesAsync(fulls[0]))[..^1]);
        File.Delete(runs[^2]);
        AssertNames(await VerifyAsync(), fulls[0], runs[0], runs[1], $"{FirstOf(runs[^2]):D12}-*.log");
        Assert.Contains(await ReadAsync(new ArchivedChangeFilter { FromRevision = FirstOf(runs[^2]) }),
            static change => change.Kind == ArchivedChangeKind.Missing);
        Assert.Contains(Path.GetFileName(fulls[0]),
            (await Assert.ThrowsAsync<InvalidDataException>(() => ReadAsync(filter: null))).Message, StringComparison.Ordinal);

        Array.ForEach(fulls, File.Delete);
        Assert.Contains((await VerifyAsync()).Findings, static finding => finding is { Kind: ArchiveFindingKind.NoFullBackup, IsFailure: true });

        static void AssertNames(ArchiveReport report, params string[] files)
        {
            ArchiveFinding[] faults = [.. report.Findings.Where(static finding => finding.Kind is ArchiveFindingKind.Damaged or ArchiveFindingKind.Missing)];
            Assert.Equal(files.Length, faults.Length);
            Assert.All(
                files, file => Assert.Contains(faults, fault => fault.IsFailure && fault.Message.Contains(Path.GetFileName(file), StringComparison.Ordinal)));
        }
    }

    [Fact]
    public async Task Files_that_expire_during_a_verify_are_not_a_failure_but_a_file_that_is_lost_meanwhile_is()
    {
        await WriteTwoFullBackupsAsync();
        string[] fulls = _place.FilesOf("*.snap"), runs = _place.FilesOf("*.log");
        string[] expired = [fulls[0], .. runs.Where(run => LastOf(run) <= FirstOf(fulls[1]))];
        ArchiveReport report = await VerifyAsync(new Meanwhile(() => Array.ForEach(expired, File.Delete)));
        Assert.Equal((true, expired.Length - 1), (report.IsSound, report.DeletedFiles));

        report = await VerifyAsync(new Meanwhile(() => File.Delete(runs[^2])));
        Assert.Contains(
            report.Findings, finding => finding is { Kind: ArchiveFindingKind.Missing, IsFailure: true } && finding.LastRevision == LastOf(runs[^2]));
    }

    [Fact]
    public async Task A_recorded_gap_is_reported_and_is_not_a_failure()
    {
        long lost, last;
        await using (EngineCluster cluster = await EngineCluster.StartAsync(1, options =>
        {
            _place.Configure(options);
            options.Snapshot = new SnapshotOptions { MaxLogBytesBeforeSnapshot = 1 << 20 };
        }))
        {
            await _place.UntilArchivedAsync(1);
            await _place.UntilArchivedAsync(await cluster.Any.Client.PutAsync("k", "before"));
            using (_place.Block())
            {
                lost = last = await cluster.Any.Client.PutAsync("k", "lost");
                while (cluster.Any.Metrics.FirstIndex <= lost) last = await cluster.Any.Client.PutAsync("filler", new string('x', 50_000));
            }

            await _place.UntilArchivedAsync(last);
            await EngineCluster.UntilAsync(() => _place.FilesOf("*.gap").Length > 0);
            await _place.UntilArchivedAsync(await cluster.Any.Client.PutAsync("k", "after"));
        }

        ArchiveReport report = await VerifyAsync();
        Assert.True(report.IsSound);
        Assert.Contains(report.Findings, finding => finding.Kind == ArchiveFindingKind.Gap && finding.FirstRevision <= lost && lost <= finding.LastRevision);
        Assert.Equal(["Put k", "Gap ", "Put k"], (await ReadAsync(new ArchivedChangeFilter { Keys = KeyRange.Key("k") })).Select(Show));
    }

    [Fact]
    public async Task The_log_shows_what_commands_have_really_changed()
    {
        await using (var cluster = new EngineCluster(1, _place.Configure) { StateMachines = { ["sum"] = () => new Sum() } })
        {
            EmbeddedEngine engine = await cluster.StartNodeAsync(1);
            await _place.UntilArchivedAsync(1);
            foreach (string key in (string[])["a/1", "a/2", "b"]) await engine.Client.PutAsync(key, "secret");
            await engine.Client.DeleteAsync("absent");
            await engine.Client.CompareAndSwapAsync("b", "other", "secret");
            await engine.Client.DeleteRangeAsync(KeyRange.Prefix("a/"));
            long lease = (await engine.Client.GrantLeaseAsync(TimeSpan.FromHours(1))).Id;
            await engine.Client.PutAsync("held", "secret", new PutOptions { Lease = lease });
            await engine.Client.RevokeLeaseAsync(lease);
            await engine.Client.Auth.AddUserAsync("ada", "secret");
            await Assert.ThrowsAnyAsync<DEngineException>(() => engine.Client.Auth.AddUserAsync("ada", password: null));
            await engine.StateMachine<Sum>().ProposeAsync(5);
            await engine.Client.PutAsync("brief", "secret", TimeSpan.FromSeconds(1));
            await EngineCluster.UntilAsync(async () => await engine.Client.GetAsync("brief") is null);
            await _place.UntilArchivedAsync(await engine.Client.PutAsync("last", "secret"));
        }

        ArchivedChange[] all = await ReadAsync(filter: null);
        string[] expected =
        [
            "Put a/1", "Put a/2", "Put b", "Delete a/1", "Delete a/2", "Put held",
            "Revoke held", "Access adds the user ada", "Command a command for sum", "Put brief",
            "Expire brief", "Put last",
        ];
        Assert.Equal(expected, all.Select(Show));
        long deleted = all[3].Revision;
        Assert.Equal(expected[3..5], (await ReadAsync(new ArchivedChangeFilter { FromRevision = deleted, ToRevision = deleted })).Select(Show));
        Assert.Equal(["Put b", "Put brief", "Expire brief"], (await ReadAsync(new ArchivedChangeFilter { Keys = KeyRange.Prefix("b") })).Select(Show));
        Assert.Equal(expected[^2..], (await ReadAsync(new ArchivedChangeFilter { Since = all[^2].Time })).Select(Show));
        Assert.Equal(expected[..^2], (await ReadAsync(new ArchivedChangeFilter { Until = all[^3].Time })).Select(Show));
        Assert.Equal(ArchivedChangeKind.Gap, (await ReadAsync(new ArchivedChangeFilter { Since = all[0].Time.AddDays(-1) }))[0].Kind);
    }

    [Fact]
    public async Task The_change_log_crosses_a_full_backup_without_a_loss_or_a_duplicate_and_a_reader_may_stop_early()
    {
        await WriteTwoFullBackupsAsync();
        Assert.Equal(["k0", "k1", "k2", "k3"], (await ReadAsync(filter: null)).Select(static change => change.KeyText));

        string scratch = Directory.CreateDirectory(_place.Path + "-scratch").FullName;
        using var archive = new BackupArchive(_place.Path) { ScratchDirectory = scratch };
        Assert.Equal("k0", (await archive.ReadChangesAsync().FirstAsync()).KeyText);
        using var interruption = new CancellationTokenSource();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => archive.VerifyAsync(history: null, new Meanwhile(interruption.Cancel), interruption.Token));
        Assert.Empty(Directory.GetFileSystemEntries(scratch));
    }

    private static string Show(ArchivedChange change) => $"{change.Kind} {change.KeyText}{(change.Kind == ArchivedChangeKind.Gap ? "" : change.Description)}";

    private static long FirstOf(string file) => long.Parse(Path.GetFileName(file)[..12], provider: null);

    private static long LastOf(string file) => long.Parse(Path.GetFileName(file)[13..25], provider: null);

    /// <summary>Writes one span with two full backups, and at least two runs after each.</summary>
    /// <returns>The span's last revision.</returns>
    private async Task<long> WriteTwoFullBackupsAsync()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, _place.Configure);
        await _place.UntilArchivedAsync(1);
        for (int i = 0; i < 2; i++) await _place.UntilArchivedAsync(await cluster.Any.Client.PutAsync($"k{i}", "x"));
        await cluster.StopNodeAsync(1);

        // A leader that finds no full backup takes one.
        string first = Assert.Single(_place.FilesOf("*.snap"));
        File.Move(first, _place.Path + ".snap");
        await cluster.StartNodeAsync(1);
        await _place.UntilArchivedAsync(1);
        for (int i = 2; i < 4; i++) await _place.UntilArchivedAsync(await cluster.Any.Client.PutAsync($"k{i}", "x"));
        await cluster.StopNodeAsync(1);
        File.Move(_place.Path + ".snap", first);
        return Assert.Single(await _place.ListAsync()).LastRevision;
    }

    private async Task<ArchiveReport> VerifyAsync(IProgress<double>? progress = null)
    {
        using var archive = new BackupArchive(_place.Path);
        return await archive.VerifyAsync(history: null, progress);
    }

    private async Task<ArchivedChange[]> ReadAsync(ArchivedChangeFilter? filter)
    {
        using var archive = new BackupArchive(_place.Path);
        return await archive.ReadChangesAsync(filter).ToArrayAsync();
    }

    /// <summary>Runs an action whenever the operation reports progress.</summary>
    private sealed class Meanwhile(Action act) : IProgress<double>
    {
        public void Report(double value) => act();
    }

    private sealed record Totals(int Total);

    private sealed class Sum() : JsonStateMachine<Totals, int, int>(new(0))
    {
        protected override (Totals, int) Apply(Totals state, int command, ApplyContext context) => (new(state.Total + command), state.Total + command);
    }
}
