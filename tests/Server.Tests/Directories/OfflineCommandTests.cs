using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Directories;

/// <summary>Restore, recover and reset as real processes, where operators use them.</summary>
public sealed class OfflineCommandTests : IAsyncLifetime, IDisposable
{
    private const string Service = "54321";

    private readonly RealCluster _cluster = new(nodes: 1);

    private string Data => _cluster.DataOf(1);

    private string Root => Path.GetDirectoryName(Data)!;

    private string Backup => Root + ".snap";

    private string Config => _cluster.Configure(1);

    public async Task InitializeAsync()
    {
        _cluster.Start(1);
        await _cluster.PutAsync("kept", "yes");
        await _cluster.PutAsync("large", new string('v', 600_000));
        Assert.Equal(0, (await _cluster.Run("snapshot", "save", Backup)).ExitCode);
        Assert.Equal(0, await _cluster[1].TerminateAsync());
    }

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose() => _cluster.Dispose();

    [StraceFact]
    public async Task A_killed_restore_prevents_startup_and_can_be_run_again()
    {
        Directory.Delete(Root, recursive: true);
        Assert.True(await IsKilledAtAsync("rename", 1, "snapshot", "restore", Backup, "--config", Config));
        Assert.Contains("Run 'dengine snapshot restore' again", await StartupErrorAsync(), StringComparison.Ordinal);
        Assert.Equal(0, (await Session.Run("snapshot", "restore", Backup, "--config", Config)).ExitCode);
        await AssertServesAsync();
    }

    [StraceFact]
    public async Task A_killed_reset_prevents_startup_and_can_be_run_again()
    {
        string log = Directory.GetFiles(Data, "wal-*.log").Single();
        Assert.Equal(
            137,
            (await RunAsync("strace", "-f", "-o", "/dev/null", "-P", log, "-e", "inject=/^unlink:signal=KILL",
                RealNode.Executable, "reset", "--config", Config, "--yes")).ExitCode);
        Assert.Contains("'dengine reset' was interrupted", await StartupErrorAsync(), StringComparison.Ordinal);
        Assert.Equal(0, (await Session.Run("reset", "--config", Config, "--yes")).ExitCode);
        Assert.Equal(["LOCK"], NamesIn(Data));
    }

    [StraceFact]
    [Trait("Size", "Long")]
    public async Task A_recover_that_is_killed_at_any_rename_loses_nothing_and_can_be_run_again()
    {
        string[] old = NamesIn(Data), recover = ["recover", "--config", Config, "--yes"];
        _ = await RunAsync("cp", "-a", Data, Root + ".original");
        int rejections = 0;
        for (int rename = 1; await IsKilledAtAsync("rename", rename, recover); rename++)
        {
            bool isMarked = File.Exists(Path.Combine(Data, "unfinished-recover"));
            if (isMarked && rejections++ == 0) Assert.Contains("No data is lost. Run the command again", await StartupErrorAsync(), StringComparison.Ordinal);
            Assert.Equal((0, ""), await Session.Run(recover) is var again ? (again.ExitCode, again.Error) : default);
            Assert.Equal(old.Except(["LOCK"]), NamesIn(Path.Combine(Data, "before-recover")));
            Assert.Equal(3, NamesIn(Data).Length);
            await AssertServesAsync();
            Directory.Delete(Data, recursive: true);
            _ = await RunAsync("cp", "-a", Root + ".original", Data);
        }

        Assert.True(rejections > 1);
    }

    [RootFact]
    public async Task Commands_under_root_leave_everything_with_the_service_user()
    {
        string logs = Path.Combine(Root, "..", "logs");
        Directory.Delete(logs, recursive: true);
        _ = await RunAsync("sh", "-c", $"chown -R {Service}:{Service} \"$0\" && chmod 750 \"$0/1\" && rm \"$0/1/LOCK\"", Root);

        await RunAndCheckAsync("snapshot", "save", Backup + ".2", "--data-dir", Data);
        await RunAndCheckAsync("recover", "--config", Config, "--yes");
        await RunAndCheckAsync("reset", "--config", Config, "--yes");
        await RunAndCheckAsync("snapshot", "restore", Backup, "--config", Config);
        Assert.Equal("750", (await RunAsync("stat", "-c", "%a", Data)).Said.Trim());
        Directory.Delete(Data, recursive: true);
        await RunAndCheckAsync("snapshot", "restore", Backup, "--config", Config);
        Assert.False(Directory.Exists(logs));

        await AssertServesAsync();
        Assert.Equal("", await FindFilesOfOtherOwnersAsync());

        async Task RunAndCheckAsync(params string[] command)
        {
            Session done = await Session.Run(command);
            Assert.Equal((0, "", ""), (done.ExitCode, done.Error, await FindFilesOfOtherOwnersAsync()));
        }

        async Task<string> FindFilesOfOtherOwnersAsync() => (await RunAsync("find", Root, "!", "-uid", Service, "-o", "!", "-gid", Service)).Said;
    }

    [RootFact]
    public async Task Root_follows_no_link_that_the_service_user_has_made()
    {
        string other = Root + ".file-of-root";
        await File.WriteAllTextAsync(other, "kept");
        _ = await RunAsync("sh", "-c", $"ln -sf \"$1\" \"$0/1/LOCK\" && chown -hR {Service}:{Service} \"$0\"", Root, other);

        Session reset = await Session.Run("reset", "--config", Config, "--yes");

        Assert.Contains("Run the command as that user", reset.Error, StringComparison.Ordinal);
        Assert.Equal("kept", await File.ReadAllTextAsync(other));
    }

    [Fact]
    public async Task A_link_stays_a_link_and_the_operators_files_stay()
    {
        string target = Root + ".volume";
        Directory.Move(Data, target);
        _ = Directory.CreateSymbolicLink(Data, target);
        string[] own = [".volume-id", "identity.pem", "snapshot-monday.snap"];
        foreach (string name in own) File.Copy(Backup, Path.Combine(Data, name));

        Assert.Equal(0, (await Session.Run("recover", "--config", Config, "--yes")).ExitCode);
        Assert.Equal(0, (await Session.Run("reset", "--config", Config, "--yes")).ExitCode);
        Assert.Equal(0, (await Session.Run("snapshot", "restore", Path.Combine(Data, own[2]), "--config", Config)).ExitCode);

        await AssertServesAsync();
        Assert.Equal(target, new DirectoryInfo(Data).LinkTarget);
        Assert.Subset(NamesIn(target).ToHashSet(), own.ToHashSet());
    }

    [SmallDiskFact]
    public async Task The_commands_and_startup_work_on_a_mount_point_under_a_read_only_parent()
    {
        const string Script = """
            set -e; cd "$DATA"; mkdir lost+found; rm filler
            mount --rbind .. ..; mount -o remount,ro,bind "${DATA%/*}"; cd /
            if touch "$DATA/../probe" 2>/dev/null; then exit 9; fi
            "$0" snapshot restore "$1" --config "$2"
            "$0" reset --config "$2" --yes
            "$0" snapshot restore "$1" --config "$2"
            "$0" recover --config "$2" --yes || [ $? = 1 ]
            exec "$0" start --config "$2"
            """;
        using RealNode node =
            RealNode.Run([.. new SmallDisk(Data, 200).Around(), "env", $"DATA={Data}", "sh", "-c", Script, RealNode.Executable, Backup, Config]);
        await node.UntilOutputContainsAsync("listens on");
        Assert.Equal("yes", (await _cluster.Run("get", "kept")).Out.Trim());
    }

    [SmallDiskFact]
    public async Task A_command_that_does_not_fit_changes_nothing_and_leaves_nothing()
    {
        const string Script = """
            cd "$VOLUME"
            export DENGINE__CLUSTER__DB_ROOT_DIR="$VOLUME"
            "$0" snapshot restore "$1" --config "$2" >/dev/null || exit 9
            cat /dev/zero >filler 2>/dev/null; truncate -s -300K filler
            mkdir 2; touch 2/LOCK; before=$(find . | sort)
            "$0" recover --config "$2" --yes; echo "recover: $?"
            "$0" snapshot restore "$1" --data-dir 2; echo "restore: $?"
            "$0" snapshot save backup --data-dir 1; echo "save: $?"
            [ "$before" = "$(find . | sort)" ] || exit 8
            cat /dev/zero >>filler 2>/dev/null
            "$0" reset --data-dir 1 --yes
            """;
        string volume = _cluster.MakeDataOf(2);
        (int exitCode, string output) =
            await RunAsync([.. new SmallDisk(volume, 4).Around(), "env", $"VOLUME={volume}", "sh", "-c", Script, RealNode.Executable, Backup, Config]);
        Assert.True(exitCode == 0, output);
        foreach (string words in (string[])["recover: 2", "does not have enough space for a copy", "restore: 2", "does not fit", "save: 2"])
            Assert.Contains(words, output, StringComparison.Ordinal);
    }

    [SmallDiskFact]
    public async Task A_restore_warns_of_a_volume_on_which_the_node_could_take_no_write()
    {
        using RealNode restore = RealNode.Run([.. new SmallDisk(Data, 8).Around(), RealNode.Executable, "snapshot", "restore", Backup, "--config", Config]);

        Assert.Equal(0, await restore.WaitForExitAsync());
        Assert.Contains("Expand the volume before you start the node", restore.Output, StringComparison.Ordinal);
    }

    [SmallDiskFact]
    public async Task A_download_that_does_not_fit_leaves_nothing()
    {
        await AssertServesAsync(stops: false);

        // Closing the file fails too only if the volume fills up during the last buffered write, so several amounts of free space are tried.
        for (int freeSpace = 64; freeSpace <= 576; freeSpace += 256)
        {
            string volume = _cluster.MakeDataOf(2);
            string script =
                $"head -c {1024 - freeSpace}K /dev/zero >\"$1/filler\"; \"$0\" snapshot save \"$1/backup\" --endpoints $2 2>/dev/null; echo $?; ls \"$1\"";
            (_, string output) = await RunAsync([.. new SmallDisk(volume, 1).Around(), "sh", "-c", script, RealNode.Executable, volume, _cluster.Endpoints]);
            Assert.Equal("2\nfiller\n", output);
        }
    }

    [SmallDiskFact]
    public async Task A_directory_on_a_read_only_volume_is_saved()
    {
        const string Script = """mount --bind "$1" "$1" && mount -o remount,ro,bind "$1" && "$0" snapshot save "$2" --data-dir "$1" """;
        (int exitCode, string output) =
            await RunAsync([.. new SmallDisk(_cluster.MakeDataOf(2), 1).Around(), "sh", "-c", Script, RealNode.Executable, Data, Backup + ".2"]);
        Assert.True(exitCode == 0, output);
    }

    private static string[] NamesIn(string directory) =>
        [.. Directory.GetFileSystemEntries(directory).Select(path => Path.GetFileName(path)).Order(StringComparer.Ordinal)];

    private static async Task<(int ExitCode, string Said)> RunAsync(params string[] command)
    {
        using RealNode process = RealNode.Run(command);
        return (await process.WaitForExitAsync(), process.Output);
    }

    /// <returns>False if the command ended before it made that many such system calls.</returns>
    private static async Task<bool> IsKilledAtAsync(string call, int ordinal, params string[] command) =>
        (await RunAsync(
        [
            "strace", "-f", "-o", "/dev/null", "-e", $"trace=/^{call}", "-e", $"inject=/^{call}:signal=KILL:when={ordinal}", RealNode.Executable, .. command,
        ])).ExitCode != 0;

    private async Task<string> StartupErrorAsync()
    {
        _cluster.Start(1);
        Assert.Equal(2, await _cluster[1].WaitForExitAsync());
        return _cluster[1].Output;
    }

    private async Task AssertServesAsync(bool stops = true)
    {
        _cluster.Start(1);
        Assert.Equal("yes", (await _cluster.Run("get", "kept")).Out.Trim());
        if (stops) Assert.Equal(0, await _cluster[1].TerminateAsync());
    }
}
