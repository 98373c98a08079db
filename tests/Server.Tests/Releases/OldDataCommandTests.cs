using DEngine.Server.Tests.CommandLine;

namespace DEngine.Server.Tests.Releases;

/// <summary>The commands that need no node, on backups and unmigrated directories of release 0.1.0-preview (tests/golden).</summary>
public sealed class OldDataCommandTests : IDisposable
{
    private readonly GoldenArchive _golden = new("0.1.0-preview-wal");

    public void Dispose() => _golden.Dispose();

    [Fact]
    public async Task A_backup_is_inspected_and_restored_with_all_its_keys()
    {
        await AssertHoldsAsync(PathOf("backup.snap"), "backup.tsv");
        Assert.Equal(0, (await Session.Run("snapshot", "restore", PathOf("backup.snap"), "--data-dir", PathOf("new/1"))).ExitCode);
        await AssertHoldsAsync(Directory.GetFiles(PathOf("new/1"), "*.snap").Single(), "backup.tsv");
    }

    [Fact]
    public async Task A_corrupted_backup_is_rejected_with_the_offset()
    {
        byte[] bytes = await File.ReadAllBytesAsync(PathOf("backup.snap"));
        bytes[bytes.Length / 2] ^= 1;
        await File.WriteAllBytesAsync(PathOf("backup.snap"), bytes);
        Session restored = await Session.Run("snapshot", "restore", PathOf("backup.snap"), "--data-dir", PathOf("new/1"));
        Assert.Equal(1, restored.ExitCode);
        Assert.Contains("The chunk at offset", restored.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_nodes_internal_snapshot_is_not_accepted_as_a_backup()
    {
        Session restored = await Session.Run("snapshot", "restore", Directory.GetFiles(PathOf("cluster/1"), "*.snap")[0], "--data-dir", PathOf("new/1"));
        Assert.Contains("a node's internal snapshot", restored.Error, StringComparison.Ordinal);
        Assert.False(Directory.Exists(PathOf("new/1")));
    }

    [Fact]
    public async Task A_stopped_directory_is_saved()
    {
        Session saved = await Session.Run("snapshot", "save", PathOf("saved.snap"), "--data-dir", PathOf("single/1"));
        Assert.Equal((0, ""), (saved.ExitCode, saved.Error));
        await AssertHoldsAsync(PathOf("saved.snap"), "single.tsv");
    }

    [Fact]
    public async Task Wal_inspect_advises_starting_the_node_to_migrate_it()
    {
        Session inspected = await Session.Run("wal", "inspect", PathOf("single/1"));
        Assert.Equal(2, inspected.ExitCode);
        Assert.Contains("Start the node to migrate it", inspected.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Reset_also_removes_the_leftovers_of_an_interrupted_migration()
    {
        await File.WriteAllTextAsync(PathOf("cluster/1/migrated-snapshot-new"), "half");
        Assert.Equal(0, (await Session.Run("reset", "--data-dir", PathOf("cluster/1"), "--yes")).ExitCode);
        Assert.DoesNotContain(Directory.GetFileSystemEntries(PathOf("cluster/1")), path => Path.GetFileName(path) != "LOCK");
    }

    private async Task AssertHoldsAsync(string snapshot, string keys)
    {
        Session inspected = await Session.Run("snapshot", "inspect", snapshot);
        Assert.Equal((0, ""), (inspected.ExitCode, inspected.Error));
        Assert.Contains($"\n{(await File.ReadAllLinesAsync(PathOf(keys))).Length} keys,", inspected.Out, StringComparison.Ordinal);
    }

    private string PathOf(string name) => _golden.PathOf(name);
}
