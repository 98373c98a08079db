using DEngine.Protocol.Messages;
using static DEngine.Sqlite.Tests.Transfer.ImportFolder;

namespace DEngine.Sqlite.Tests.Transfer;

public sealed class ExportTests : IDisposable
{
    private readonly ImportFolder _folder = new();

    public ExportTests() => _folder.Databases["db"] =
    [
        "CREATE TABLE accounts (id INTEGER PRIMARY KEY, balance, note); INSERT INTO accounts VALUES (1, 0, zeroblob(300000)), (2, 0, NULL)",
    ];

    private string Export => _folder.PathOf("export.db");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task An_export_is_one_ordinary_file_without_deleted_rows_or_replies()
    {
        await using EmbeddedTestCluster cluster = await _folder.StartAsync();
        await At(cluster).SendAsync(new Sql("INSERT INTO accounts VALUES (3, 0, 'a secret') RETURNING note"));
        await At(cluster).SendAsync(new Sql("DELETE FROM accounts WHERE id = 3"));
        await At(cluster).ExportAsync(Export);

        Assert.Equal([Export], Directory.GetFileSystemEntries(_folder.PathOf("")));
        byte[] bytes = await File.ReadAllBytesAsync(Export);
        Assert.Equal((-1, -1), (bytes.AsSpan().IndexOf("a secret"u8), bytes.AsSpan().IndexOf("dengine"u8)));
        Assert.Equal("delete,0,1,2", Read(Export, """
            SELECT *, (SELECT count(*) FROM accounts) FROM pragma_journal_mode, pragma_application_id, pragma_user_version
            """));
    }

    [Fact]
    public async Task An_export_at_any_node_is_consistent_and_contains_every_completed_command()
    {
        await using EmbeddedTestCluster cluster = await _folder.StartAsync(3);
        using var stop = new CancellationTokenSource();
        int completed = 0;
        Task transfers = Task.Run(async () =>
        {
            for (; !stop.IsCancellationRequested; Interlocked.Increment(ref completed))
                await At(cluster).SendAsync(new Sql("UPDATE accounts SET balance = balance + iif(id = 1, 1, -1)"));
        });
        for (uint round = 0; round < 6; round++)
        {
            await Waiting.UntilAsync(() => Volatile.Read(ref completed) > round || transfers.IsCompleted);
            int before = Volatile.Read(ref completed);
            await At(cluster, (round % 3) + 1).ExportAsync(Export);
            Assert.Equal("0,1", Read(Export, $"SELECT sum(balance), max(balance) >= {before} FROM accounts"));
            File.Delete(Export);
        }

        await stop.CancelAsync();
        await transfers;
    }

    [Theory]
    [InlineData("")]
    [InlineData("-wal")]
    public async Task An_export_never_replaces_or_joins_the_files_of_another_database(string suffix)
    {
        await using EmbeddedTestCluster cluster = await _folder.StartAsync();
        await File.WriteAllTextAsync(Export + suffix, "mine");
        string before = _folder.Fingerprint();
        Assert.Contains("already exists", (await Assert.ThrowsAsync<IOException>(() => At(cluster).ExportAsync(Export))).Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<DirectoryNotFoundException>(() => At(cluster).ExportAsync(_folder.PathOf("missing/export.db")));
        Assert.Equal(before, _folder.Fingerprint());
    }

    [Fact]
    public async Task A_canceled_export_leaves_no_files_and_releases_the_database()
    {
        await using EmbeddedTestCluster cluster = await _folder.StartAsync();
        using var cancellation = new CancellationTokenSource();
        using DatabaseSnapshotWriter snapshot = await DatabaseExport.CaptureAsync(At(cluster), ReadConsistency.Linearizable, CancellationToken.None);
        IEnumerable<ReadOnlyMemory<byte>> pieces = DatabaseExport.PiecesOf(snapshot).Select(piece =>
        {
            Assert.NotEmpty(Directory.GetFileSystemEntries(_folder.PathOf("")));
            Assert.True(At(cluster).Local.Files.Current.Readers.HasSnapshots);
            cancellation.Cancel();
            return piece;
        });

        Assert.Throws<OperationCanceledException>(() => DatabaseExport.Write(pieces, Export, _folder.PathOf(""), cancellation.Token));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => At(cluster).ExportAsync(Export, cancellationToken: cancellation.Token));
        Assert.Empty(Directory.GetFileSystemEntries(_folder.PathOf("")));
        await Waiting.UntilAsync(() => !At(cluster).Local.Files.Current.Readers.HasSnapshots);
    }
}
