using System.IO.Pipelines;
using DEngine.Server.Tests.Etcd.Admin;

namespace DEngine.Server.Tests.Directories;

/// <summary>Tests which files, in and around its data directory db/1, keep a node without data from starting.</summary>
public sealed class EmptyStartTests : IDisposable
{
    private readonly ScratchDirectory _root = new();

    public void Dispose() => _root.Dispose();

    [Theory]
    [InlineData("etcd's data", "1/member/snap/db")]
    [InlineData("etcd's data", "member/wal/0.wal")]
    [InlineData("the data directory", "1/2/identity")]
    [InlineData("the data directory", "1/db/1/identity")]
    [InlineData("the files of a single node", "identity")]
    [InlineData("the files of a single node", "snapshot-0000000000000009-0000000000000001.snap")]
    [InlineData("the backup monday.backup", "1/monday.backup")]
    [InlineData("is incomplete: it contains", "1/snapshot-0000000000000001.page")]
    [InlineData("restore' again", "1/snapshot-0000000000000009-0000000000000001-0000000000001000-0badcafe.part")]
    [InlineData("restore' again", "1/snapshot-new", "1/values.scratch")]
    [InlineData("Move it back", "1.before-recover/identity", "1.recover-abc/restored/LOCK")]
    public async Task Foreign_or_incomplete_data_fails_every_startup_and_is_left_in_place(string words, params string[] files)
    {
        Put(files);
        for (int start = 0; start < 2; start++)
            Assert.Contains(
                words, (await Assert.ThrowsAnyAsync<IOException>(() => EmbeddedEngine.StartInDirectoryAsync(_root.Path))).Message, StringComparison.Ordinal);
        Assert.All(files, file => Assert.True(File.Exists(Path.Combine(_root.Path, file))));
    }

    [Fact]
    public async Task The_files_of_a_volume_and_of_the_operator_do_not_prevent_startup()
    {
        Put("1/lost+found/12/identity", "1/.snapshots/1/identity", "1/.keep", "1/node.toml",
            "1/identity.pem", "1/d.log", "1/certs/ca.pem", "1/before-recover/identity",
            "1.before-recover/identity", "2/identity", "monday.backup");
        await using (EmbeddedEngine first = await EmbeddedEngine.StartInDirectoryAsync(_root.Path)) _ = await first.Client.PutAsync("key", "value");

        // Once a node has its own data, other files do not keep it from starting.
        Put("1/monday.backup", "1/member/snap/db");
        await using EmbeddedEngine second = await EmbeddedEngine.StartInDirectoryAsync(_root.Path);
        Assert.NotNull(await second.Client.GetAsync("key"));
    }

    [Fact]
    public async Task An_embedded_restore_marks_the_directory_as_unfinished_until_it_has_the_complete_backup_and_writes_nothing_outside_it()
    {
        Pipe pipe = new();
        Task<long> restore = EmbeddedEngine.RestoreSnapshotAsync(pipe.Reader.AsStream(), _root.Path, 1);
        byte[] backup = (await BackupAsync()).ToArray();
        _ = await pipe.Writer.WriteAsync(backup.AsMemory(..^10));

        // The marked directory is what a kill would leave now.
        Assert.True(File.Exists(Path.Combine(_root.Path, "1", "unfinished-restore")));
        Assert.Single(Directory.GetFileSystemEntries(_root.Path));
        _ = await pipe.Writer.WriteAsync(backup.AsMemory(^10));
        await pipe.Writer.CompleteAsync();
        _ = await restore;

        await using EmbeddedEngine engine = await EmbeddedEngine.StartInDirectoryAsync(_root.Path);
        Assert.NotNull(await engine.Client.GetAsync("key"));
    }

    private static async Task<MemoryStream> BackupAsync()
    {
        using ScratchDirectory source = new();
        await using EmbeddedEngine engine = await EmbeddedEngine.StartInDirectoryAsync(source.Path);
        _ = await engine.Client.PutAsync("key", "value");
        MemoryStream backup = new();
        _ = await engine.WriteSnapshotAsync(backup);
        backup.Position = 0;
        return backup;
    }

    private void Put(params string[] files)
    {
        foreach (string path in files.Select(file => Path.Combine(_root.Path, file)))
        {
            _ = Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            File.WriteAllText(path, path.EndsWith(".backup", StringComparison.Ordinal)
                ? "ENGSNAP1 and the rest of a backup"
                : "what a file of that name holds");
        }
    }
}
