using DEngine.Configuration;
using DEngine.Golden;
using DEngine.Protocol.Identity;

namespace DEngine.Sqlite.Tests;

/// <summary>The databases, durable state machines and batches that each release since 0.7.0 has stored keep their state (tests/golden/README.md).</summary>
public sealed class GoldenDatabaseTests
{
    private static readonly string[] Sets = [.. GoldenArchive.NamesOf("database")];

    public static TheoryData<string, string> Directories => ForEachSet("checkpointed", "uncheckpointed");

    public static TheoryData<string, int> FullBackups => ForEachSet(1, 2, int.MaxValue);

    [Theory]
    [MemberData(nameof(Directories))]
    public async Task A_killed_node_has_the_same_rows_and_keeps_the_rules_of_the_previous_release_until_the_upgrade(string set, string name)
    {
        await using var node = new GoldenNode(set);
        Workload workload = await node.StartAsync(name);
        Assert.Equal(node.ReadLines($"{name}.txt"), await workload.DescribeStateAsync());

        // The level of 0.7.0 is raised at startup, so new commands do not get its rules.
        List<string> results = await workload.SendCommandsAsync();
        if (!set.StartsWith("0.7.0", StringComparison.Ordinal)) Assert.Equal(node.ReadLines("results.txt"), results);
        List<string> state = await workload.DescribeStateAsync();

        Assert.Equal($"{FeatureLevel.Newest}", await node.Engine.UpgradeAsync());
        await workload.CompareReplicasAsync();
        Assert.Equal(state, await workload.DescribeStateAsync());

        await node.Engine.StopAsync();
        workload = await node.StartAsync(name);
        Assert.Equal(state, await workload.DescribeStateAsync());
    }

    [Theory]
    [MemberData(nameof(Directories))]
    public async Task A_backup_has_the_same_rows(string set, string name)
    {
        await using var node = new GoldenNode(set);
        await using FileStream backup = File.OpenRead(node.PathOf($"{name}.snap"));
        await AssertRestoresAsync(node, name, backup);
    }

    [Theory]
    [MemberData(nameof(Directories))]
    public async Task An_archive_passes_verification(string set, string name)
    {
        await using var node = new GoldenNode(set);
        using var archive = new BackupArchive(node.PathOf($"{name}-archive"), Workload.Services());
        RestorableSpan span = Assert.Single(await archive.ListAsync());
        ArchiveReport report = await archive.VerifyAsync();
        Assert.Empty(report.Findings);
        Assert.Equal(span.LastRevision - span.FirstRevision, report.Entries);
    }

    /// <summary>
    /// The restored node replays the commands after a full backup, and halts unless its hashes match those that the release has logged.
    /// </summary>
    /// <param name="set">The golden archive.</param>
    /// <param name="fullBackups">How many of the oldest full backups to keep. With one, every command and migration runs again.</param>
    [Theory]
    [MemberData(nameof(FullBackups))]
    public async Task An_archive_replays_to_the_same_rows(string set, int fullBackups)
    {
        await using var node = new GoldenNode(set);
        string folder = node.PathOf("checkpointed-archive");
        foreach (string file in Directory.GetFiles(folder, "*.snap", SearchOption.AllDirectories).Order(StringComparer.Ordinal).Skip(fullBackups))
            File.Delete(file);

        using var archive = new BackupArchive(folder);
        using var backup = new MemoryStream();
        await archive.SaveAsync(backup);
        backup.Position = 0;
        await AssertRestoresAsync(node, "checkpointed", backup);
    }

    private static TheoryData<string, T> ForEachSet<T>(params T[] values)
    {
        TheoryData<string, T> cases = [];
        foreach (string set in Sets) Array.ForEach(values, value => cases.Add(set, value));
        return cases;
    }

    private static async Task AssertRestoresAsync(GoldenNode node, string name, Stream backup)
    {
        await EmbeddedEngine.RestoreSnapshotAsync(backup, node.PathOf("restored"), nodeId: 1);
        Workload workload = await node.StartAsync("restored");
        Assert.Equal(node.ReadLines($"{name}.txt"), await workload.DescribeStateAsync());
    }

    /// <summary>A copy of the golden data, and a single-node cluster that runs on it.</summary>
    private sealed class GoldenNode(string set) : IAsyncDisposable
    {
        private readonly GoldenArchive _golden = new(set);
        private EmbeddedEngine? _engine;

        public EmbeddedEngine Engine => _engine!;

        public string PathOf(string name) => _golden.PathOf(name);

        public string[] ReadLines(string name) => File.ReadAllLines(PathOf(name));

        public async Task<Workload> StartAsync(string name)
        {
            var options = new DEngineOptions
            {
                Cluster = new()
                {
                    NodeId = 1,
                    ListenAddress = "127.0.0.1:0",
                    InitialCluster = [new() { Id = 1, Address = "127.0.0.1:0" }],
                    DbRootDir = PathOf(name),
                },
            };
            _engine = await EmbeddedEngine.StartAsync(options, Workload.Services() with { LoggerFactory = new RecordingLoggers() });
            await _engine.WaitReadyAsync().WaitAsync(Waiting.Limit);
            await Waiting.UntilAsync(() => Engine.Metrics.HaltedStateMachines == 0);
            var workload = new Workload(_engine);
            await workload.CompareReplicasAsync();
            return workload;
        }

        public async ValueTask DisposeAsync()
        {
            if (_engine is not null) await _engine.DisposeAsync();
            _golden.Dispose();
        }
    }
}
