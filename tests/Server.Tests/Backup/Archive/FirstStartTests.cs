using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Processes;
using DEngine.Server.Tests.Storage;

namespace DEngine.Server.Tests.Archives;

/// <summary>
/// Tests the first startup of a cluster that is rebuilt when only its backup archive is left. A node that would start with an older state
/// than the archive holds forms no cluster. In strict mode, which the Helm chart uses, it always exits, and names the chart's values.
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
    public async Task A_single_empty_node_does_not_start_next_to_its_archive_and_can_still_be_restored()
    {
        (string lineage, _) = await RunFirstClusterAsync();
        using RealCluster rebuilt = new(Settings, nodes: 1);
        await AssertRejectedAsync(rebuilt, [], $"backup.leave_behind to \"{lineage}\"");

        await RestoreAsync(rebuilt, "--lineage", lineage);
        rebuilt.Start(1);
        await rebuilt.LeaderAsync();
        Assert.Contains("paid", (await rebuilt.Run("get", "order")).Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_that_was_restored_to_an_earlier_point_does_not_start_unless_the_lineage_is_named()
    {
        (string lineage, long revision) = await RunFirstClusterAsync();
        using RealCluster earlier = new(Settings, nodes: 1);
        await RestoreAsync(earlier, "--revision", $"{revision - 1}");
        await AssertRejectedAsync(earlier, [], $"backup.leave_behind to \"{lineage}\"");
    }

    [Fact]
    public async Task Empty_voters_form_no_cluster_next_to_their_archive_until_the_lineage_is_named()
    {
        if (OperatingSystem.IsWindows()) return;
        (string lineage, _) = await RunFirstClusterAsync();
        using RealCluster rebuilt = new(Settings, nodes: 2);

        // The second round starts on the directories that the first one has created.
        for (int round = 0; round < 2; round++)
        {
            for (int node = 1; node <= 2; node++) rebuilt.Start(node);
            for (int node = 1; node <= 2; node++) await rebuilt[node].UntilOutputContainsAsync($"backup.leave_behind to \"{lineage}\"");
        }

        await rebuilt.OutlastElectionsAsync(1, 2);
        Assert.Equal(0, await rebuilt.TermOfAsync(1));
        Assert.Matches(@"(?m)^dengine_backup_left_behind(\{.*\})? 1$", await MetricsAsync(rebuilt, 1));
        using HttpResponseMessage ready = await _http.GetAsync(new Uri($"http://{rebuilt.Addresses[0]}/readyz"));
        Assert.Contains("its archive contains a newer state", await ready.Content.ReadAsStringAsync(), StringComparison.Ordinal);

        for (int node = 1; node <= 2; node++) rebuilt.Start(node, "env", $"DENGINE__BACKUP__LEAVE_BEHIND={lineage}");
        await rebuilt.PutAsync("order", "new");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_wiped_member_can_be_replaced_and_raises_no_alert(bool isArchiveAway)
    {
        Directory.CreateDirectory(Archive);
        using RealCluster cluster = await RealCluster.StartAsync(3, Settings);
        await UntilArchivedAsync(_ => true);
        await cluster[3].KillAsync();
        Directory.Delete(cluster.DataOf(3), recursive: true);
        if (isArchiveAway) Directory.Move(Archive, Archive + "-away");

        cluster.Start(3);
        await RealCluster.UntilAsync(async () => await Record.ExceptionAsync(
            async () => Assert.Matches(@"(?m)^dengine_backup_left_behind(\{.*\})? 0$", await MetricsAsync(cluster, 3))) is null);
        await RealCluster.UntilAsync(async () => (await cluster.Run("replace", "3")).ExitCode == 0);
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

    [Theory]
    [InlineData("restore", "paid")]
    [InlineData("recover", "new")]
    public async Task A_single_node_on_an_old_copy_of_its_directory_does_not_start_until_it_is_restored_or_recovered(string remedy, string expected)
    {
        Directory.CreateDirectory(Archive);
        using RealCluster cluster = await RealCluster.StartAsync(1, Settings);
        await cluster.PutAsync("order", "new");
        await cluster[1].KillAsync();
        (string directory, string copy) = (cluster.DataOf(1), _place.CreateSubdirectory("copy").FullName);
        CopyFiles(directory, copy);

        cluster.Start(1);
        await using DEngineClient client = await cluster.ConnectAsync();
        long revision = await client.PutAsync("order", "paid");
        string lineage = await UntilArchivedAsync(span => span.LastRevision >= revision);
        await cluster[1].KillAsync();
        Directory.Delete(directory, recursive: true);
        CopyFiles(copy, directory);

        string[] exempted = OperatingSystem.IsWindows() ? [] : ["env", $"DENGINE__BACKUP__LEAVE_BEHIND={lineage}"];
        await AssertRejectedAsync(cluster, [], "its data directory is an old copy");
        await AssertRejectedAsync(cluster, exempted, $"backup.leave_behind to \"{lineage}\"");
        if (remedy == "restore")
        {
            Directory.Delete(directory, recursive: true);
            await RestoreAsync(cluster, "--lineage", lineage);
            cluster.Start(1);
        }
        else
        {
            if (OperatingSystem.IsWindows()) return;
            Assert.Equal(0, (await Session.Run("recover", "--config", cluster.Configure(1), "--yes")).ExitCode);
            cluster.Start(1, exempted);
        }

        await cluster.LeaderAsync();
        Assert.Equal($"{expected}\n", (await cluster.Run("get", "order")).Out);

        static void CopyFiles(string from, string to)
        {
            Directory.CreateDirectory(to);
            foreach (string file in Directory.GetFiles(from)) File.Copy(file, Path.Combine(to, Path.GetFileName(file)));
        }
    }

    [Fact]
    public async Task An_unavailable_archive_blocks_the_first_startup_but_not_later_ones()
    {
        using RealCluster cluster = new(Settings, nodes: 1);
        await AssertRejectedAsync(cluster, [], "until it can list its archive");
        Directory.CreateDirectory(Archive);
        cluster.Start(1);
        await cluster.PutAsync("order", "new");

        await cluster[1].KillAsync();
        Directory.Delete(Archive, recursive: true);
        cluster.Start(1);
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
