using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Processes;
using DEngine.Server.Tests.Storage;

namespace DEngine.Server.Tests.Archives;

/// <summary>
/// Tests the first startup of a cluster that is rebuilt when only its backup archive is left. A node that would start with an older state
/// than the archive holds logs a warning. In strict mode, which the Helm chart uses, it does not start.
/// </summary>
public sealed class FirstStartTests : IDisposable
{
    private static readonly string[] StrictMode = ["env", "DENGINE_FIRST_START=strict"];

    private readonly DirectoryInfo _place = Directory.CreateTempSubdirectory("dengine-first-start-");
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    private string Archive => Path.Combine(_place.FullName, "archive");

    private string Settings => $"{RealCluster.Quick}\n[backup]\nto = '{Archive}'\ninterval_secs = 1\n";

    public void Dispose()
    {
        _http.Dispose();
        _place.Delete(recursive: true);
    }

    [Fact]
    public async Task By_default_a_node_that_starts_behind_its_archive_serves_and_warns_once_it_can_list_the_archive()
    {
        (string lineage, _) = await RunFirstClusterAsync();
        Directory.Move(Archive, Archive + "-away");
        using RealCluster rebuilt = await RealCluster.StartAsync(1, Settings);
        await rebuilt[1].UntilOutputContainsAsync("Cannot determine yet");
        Directory.Move(Archive + "-away", Archive);
        await rebuilt[1].UntilOutputContainsAsync("This cluster started empty");
        Assert.Contains($"in lineage {lineage}", rebuilt[1].Output, StringComparison.Ordinal);
        Assert.Matches(@"(?m)^dengine_backup_left_behind(\{.*\})? 1$", await MetricsAsync(rebuilt, 1));
        Assert.Contains("THE ARCHIVE HAS A LATER STATE", (await rebuilt.Run("cluster")).Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Neither_an_intentionally_empty_first_startup_nor_a_wiped_member_raises_the_alert()
    {
        if (OperatingSystem.IsWindows()) return;
        (string lineage, _) = await RunFirstClusterAsync();
        using RealCluster cluster = await RealCluster.StartAsync(3, Settings, "env", "LOG_LEVEL=info", $"DENGINE__BACKUP__LEAVE_BEHIND={lineage}");
        await AssertNoAlertAsync();
        await UntilArchivedAsync(span => span.History != lineage);

        await cluster[3].KillAsync();
        Directory.Delete(cluster.DataOf(3), recursive: true);
        cluster.Start(3, "env", "LOG_LEVEL=info");
        await RealCluster.UntilAsync(async () => (await cluster.Run("replace", "3")).ExitCode == 0);
        await AssertNoAlertAsync();

        async Task AssertNoAlertAsync()
        {
            await cluster[3].UntilOutputContainsAsync("found no problems");
            Assert.Matches(@"(?m)^dengine_backup_left_behind(\{.*\})? 0$", await MetricsAsync(cluster, 3));
        }
    }

    [Fact]
    public async Task In_strict_mode_an_empty_node_does_not_start_and_can_still_be_restored()
    {
        if (OperatingSystem.IsWindows()) return;
        (string lineage, _) = await RunFirstClusterAsync();
        using RealCluster rebuilt = new(Settings, nodes: 1);
        await AssertRejectedAsync(rebuilt, StrictMode, $"archive.leaveBehind to \"{lineage}\"");

        await RestoreAsync(rebuilt, "--if-new");
        rebuilt.Start(1, StrictMode);
        await rebuilt.LeaderAsync();
        Assert.Contains("paid", (await rebuilt.Run("get", "order")).Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task In_strict_mode_starting_from_an_earlier_point_requires_naming_the_lineage_and_a_later_rebuild_is_still_rejected()
    {
        if (OperatingSystem.IsWindows()) return;
        (string lineage, long revision) = await RunFirstClusterAsync();
        string[] exempted = [.. StrictMode, $"DENGINE__BACKUP__LEAVE_BEHIND={lineage}"];
        using (RealCluster earlier = new(Settings, nodes: 1))
        {
            await RestoreAsync(earlier, "--revision", $"{revision - 1}");
            await AssertRejectedAsync(earlier, StrictMode, $"with revision {revision - 1}");
            earlier.Start(1, exempted);
            await earlier.PutAsync("order", "cancelled");
            await UntilArchivedAsync(span => span.History != lineage);
        }

        using RealCluster rebuilt = new(Settings, nodes: 1);
        await AssertRejectedAsync(rebuilt, exempted, "it would begin empty");
    }

    [Fact]
    public async Task In_strict_mode_a_node_restored_to_the_latest_state_with_bumped_revisions_starts()
    {
        if (OperatingSystem.IsWindows()) return;
        await RunFirstClusterAsync();
        using RealCluster rebuilt = new(Settings, nodes: 1);
        await RestoreAsync(rebuilt, "--bump-revision", "1000");
        rebuilt.Start(1, StrictMode);
        await rebuilt.PutAsync("order", "sent");
    }

    [Fact]
    public async Task In_strict_mode_an_unavailable_archive_blocks_the_first_startup_but_not_later_ones()
    {
        if (OperatingSystem.IsWindows()) return;
        using RealCluster cluster = new(Settings, nodes: 1);
        await AssertRejectedAsync(cluster, StrictMode, "until it can list its archive");
        Directory.CreateDirectory(Archive);
        cluster.Start(1, StrictMode);
        await cluster.PutAsync("order", "new");

        await cluster[1].KillAsync();
        Directory.Delete(Archive, recursive: true);
        cluster.Start(1, StrictMode);
        await cluster.PutAsync("order", "paid");
    }

    private static async Task AssertRejectedAsync(RealCluster cluster, string[] around, string reason)
    {
        cluster.Start(1, around);
        Assert.Equal(2, await cluster[1].WaitForExitAsync());
        await cluster[1].UntilOutputContainsAsync(reason);
    }

    private Task<string> MetricsAsync(RealCluster cluster, int node) => _http.GetStringAsync(new Uri($"http://{cluster.Addresses[node - 1]}/metrics"));

    private async Task<(string Lineage, long Revision)> RunFirstClusterAsync()
    {
        Directory.CreateDirectory(Archive);
        using RealCluster cluster = await RealCluster.StartAsync(1, Settings);
        await UntilArchivedAsync(_ => true);
        await using DEngineClient client = await cluster.ConnectAsync();
        long revision = await client.PutAsync("order", "paid");
        return (await UntilArchivedAsync(span => span.LastRevision >= revision), revision);
    }

    private async Task<string> UntilArchivedAsync(Func<RestorableSpan, bool> isWanted)
    {
        using BackupArchive archive = new(Archive);
        RestorableSpan? found = null;
        await RealCluster.UntilAsync(async () => (found = (await archive.ListAsync()).FirstOrDefault(isWanted)) is not null);
        return found!.History;
    }

    private async Task RestoreAsync(RealCluster cluster, params string[] options)
    {
        Session restore = await Session.Run(["snapshot", "restore", "--from", Archive, "--config", cluster.Configure(1), .. options]);
        Assert.StartsWith("restored revision", restore.Out + restore.Error, StringComparison.Ordinal);
    }
}
