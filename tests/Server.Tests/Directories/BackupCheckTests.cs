using System.Buffers;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Engine;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Etcd.Admin;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Directories;

/// <summary>A backup gets the same checks, whichever command or method reads it.</summary>
public sealed class BackupCheckTests : IDisposable
{
    private readonly ScratchDirectory _root = new();
    private readonly RecordingLoggers _loggers = new();

    private string Backup => Path.Combine(_root.Path, "backup");

    private string Restored => Path.Combine(_root.Path, "restored");

    public void Dispose()
    {
        _root.Dispose();
        _loggers.Dispose();
    }

    [Theory]
    [InlineData("restore")]
    [InlineData("inspect")]
    public async Task A_command_distinguishes_an_etcd_snapshot_from_corruption(string command)
    {
        await WriteEtcdSnapshotAsync();
        Session rejected = await Session.Run(["snapshot", command, Backup, .. command == "restore" ? ["--data-dir", Restored] : (string[])[]]);
        Assert.Equal(1, rejected.ExitCode);
        Assert.Contains("dengine import --from-etcd", rejected.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_embedded_restore_distinguishes_an_etcd_snapshot_from_corruption()
    {
        await WriteEtcdSnapshotAsync();
        InvalidDataException rejection = await Assert.ThrowsAsync<InvalidDataException>(() => RestoreAsync(Restored));
        Assert.Contains("dengine import --from-etcd", rejection.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(Path.Combine(Restored, "1")));
    }

    [Fact]
    public async Task A_backup_that_no_node_can_start_from_is_rejected_by_the_command_and_by_an_application()
    {
        var bytes = new ArrayBufferWriter<byte>();
        var encoder = new SnapshotEncoder(new LogPosition(Term: 1, Index: 7), FeatureLevel.Newest);
        encoder.Begin(bytes);
        encoder.End(bytes);
        await File.WriteAllBytesAsync(Backup, bytes.WrittenMemory);

        Session rejected = await Session.Run("snapshot", "restore", Backup, "--data-dir", Restored);
        Assert.Equal(1, rejected.ExitCode);
        Assert.Contains("has no digest", rejected.Error, StringComparison.Ordinal);
        Assert.Contains("has no digest", (await Assert.ThrowsAsync<InvalidDataException>(() => RestoreAsync(Restored))).Message, StringComparison.Ordinal);
    }

    /// <summary>Below level 0.2, only the application's code can read its state machines.</summary>
    [Fact]
    public async Task An_embedded_restore_of_a_valid_backup_logs_no_warning_and_creates_each_state_machine_once()
    {
        await using (EmbeddedEngine engine = await EmbeddedEngine.StartInDirectoryAsync(
            _root.Path, new EngineServices { StateMachines = { ["sum"] = () => new Sum() }, KnownLevel = FeatureLevel.First }))
        {
            await engine.StateMachine<Sum>().ProposeAsync(5);
            await using FileStream file = File.Create(Backup);
            await engine.WriteSnapshotAsync(file);
        }

        var only = new Sum();
        Assert.Empty(await RestoreAsync(Restored, new EngineServices { StateMachines = { ["sum"] = () => only } }));
    }

    [SmallDiskFact]
    public async Task An_embedded_restore_warns_of_a_volume_on_which_the_node_could_take_no_write()
    {
        await SaveBackupAsync();
        Directory.CreateDirectory(Restored);
        using RealNode holder = RealNode.Run([.. new SmallDisk(Restored, 8).Around(), "sh", "-c", "echo mounted; exec sleep infinity"]);
        await holder.UntilOutputContainsAsync("mounted");

        Assert.Contains("Expand the volume", Assert.Single(await RestoreAsync($"/proc/{holder.Id}/root{Restored}")), StringComparison.Ordinal);
    }

    [SmallDiskFact]
    public async Task A_recover_warns_of_a_volume_on_which_the_node_could_take_no_write()
    {
        const string Script = """
            "$0" snapshot restore "$1" --config "$2" >/dev/null 2>&1 || exit 9
            exec "$0" recover --config "$2" --yes
            """;
        await SaveBackupAsync();
        using var cluster = new RealCluster(nodes: 1);
        using RealNode recover =
            RealNode.Run([.. new SmallDisk(cluster.MakeDataOf(1), 12).Around(), "sh", "-c", Script, RealNode.Executable, Backup, cluster.Configure(1)]);

        await recover.WaitForExitAsync();
        Assert.Contains("now contains a new cluster", recover.Output, StringComparison.Ordinal);
        Assert.Contains("Expand the volume", recover.Output, StringComparison.Ordinal);
    }

    /// <summary>The first page of a bbolt database, as far as its magic number.</summary>
    private Task WriteEtcdSnapshotAsync() => File.WriteAllBytesAsync(Backup, [.. new byte[16], 0xED, 0xDA, 0x0C, 0xED, .. new byte[4076]]);

    private async Task SaveBackupAsync()
    {
        await using EmbeddedEngine engine = await EmbeddedEngine.StartInDirectoryAsync(_root.Path);
        await engine.Client.PutAsync("key", "value");
        await using FileStream file = File.Create(Backup);
        await engine.WriteSnapshotAsync(file);
    }

    /// <returns>The lines that the restore has logged.</returns>
    private async Task<string[]> RestoreAsync(string root, EngineServices? services = null)
    {
        await using FileStream file = File.OpenRead(Backup);
        await EmbeddedEngine.RestoreSnapshotAsync(file, root, 1, (services ?? new EngineServices()) with { LoggerFactory = _loggers });
        SafeLoggerFactory.Flush(_loggers);
        return [.. _loggers.LinesOf(EngineLog.EngineCategory)];
    }

    private sealed class Sum() : JsonStateMachine<int, int, int>(0)
    {
        protected override (int, int) Apply(int sum, int number, ApplyContext context) => (sum + number, 0);
    }
}
