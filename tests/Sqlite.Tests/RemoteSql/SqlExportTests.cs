using System.Text.Json;
using Dapper;
using DEngine.Server.Tests.CommandLine;
using DEngine.Sqlite.Tests.Provider;
using Microsoft.Data.Sqlite;
using static DEngine.Sqlite.Tests.Provider.ProviderCluster;
using static DEngine.Sqlite.Tests.RemoteSql.RemoteConnectionTests;

namespace DEngine.Sqlite.Tests.RemoteSql;

public sealed class SqlExportTests : IDisposable
{
    private const string Everything = "SELECT name FROM sqlite_schema WHERE name NOT LIKE '%dengine%' ORDER BY 1; SELECT * FROM notes";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("dengine-export-");

    private string Archive => _folder.CreateSubdirectory("archive").FullName;

    private string Output => Path.Combine(_folder.CreateSubdirectory("out").FullName, "out.db");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task A_running_cluster_gives_a_plain_file_through_any_node_and_overwrites_nothing()
    {
        await using ProviderCluster cluster = await StartAsync(Schema, count: 3);
        cluster.Serve(RemoteSqlAccess.AdministratorsRead);
        await cluster.Open().ExecuteAsync($"{Numbers} INSERT INTO notes (text) SELECT printf('%0300d', i) FROM n LIMIT 5000");
        await cluster.Nodes.StopNodeAsync(((await cluster.Nodes.WaitForLeaderAsync()).NodeId % 3) + 1);
        string endpoints = string.Join(',', cluster.Nodes.Endpoints);

        Assert.Equal(Describe(cluster.Open(cluster.Nodes.Running[0].NodeId), Everything), await ExportAsync("--endpoints", endpoints));
        await AssertFailsAsync(2, "no database named", "other", "--endpoints", cluster.Nodes.Endpoints[(int)cluster.Nodes.Running[0].NodeId - 1]);
        await File.WriteAllTextAsync(Output, "mine");
        Assert.Contains("already exists", (await Session.RunWith(["sql", "export", "db", Output], endpoints)).Error, StringComparison.Ordinal);
        Assert.Equal("mine", await File.ReadAllTextAsync(Output));
    }

    [Fact]
    public async Task A_node_ends_an_export_that_is_not_read()
    {
        await using ProviderCluster cluster = await StartAsync($"{Schema}; INSERT INTO notes (text) VALUES (hex(zeroblob(1000000)))");
        cluster.Serve(timeLimit: TimeSpan.FromMilliseconds(1));
        using IEnumerator<ReadOnlyMemory<byte>> export = RemoteExport.Read(Reach(cluster), CancellationToken.None).GetEnumerator();
        Assert.True(export.MoveNext());
        await Waiting.UntilAsync(() => !cluster.Nodes[1].StateMachine<EntityFrameworkDatabase>("db").Local.Files.Existing!.Readers.HasSnapshots);
        Assert.Contains("not read", Assert.Throws<NotReadyException>(() => export.MoveNext()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Every_point_of_an_archive_and_its_backup_give_the_rows_of_that_point()
    {
        List<(long Revision, string Rows)> points = [];
        await using (ProviderCluster cluster = await StartAsync(Schema, configure: options => options.Backup.To = Archive))
        {
            DEngineConnection db = cluster.Open();
            await cluster.Nodes[1].BackUpNowAsync();
            await WriteAsync("INSERT INTO notes (text) VALUES (hex(randomblob(8))), (datetime('now'))");
            await WriteAsync("BEGIN IMMEDIATE; ALTER TABLE notes ADD extra; UPDATE notes SET extra = random(); COMMIT");
            await Assert.ThrowsAsync<SqliteException>(() => db.ExecuteAsync("INSERT INTO notes (id) VALUES (9), (9)"));
            DatabaseSettings settings = cluster.Nodes[1].StateMachine<EntityFrameworkDatabase>("db").Local.Files.Settings;
            settings.CommandTimeout = TimeSpan.FromMilliseconds(100);
            await Assert.ThrowsAsync<SqliteException>(() => db.ExecuteAsync($"{Numbers} INSERT INTO notes (text) SELECT i FROM n WHERE i < 0"));
            settings.CommandTimeout = Timeout.InfiniteTimeSpan;
            await WriteAsync("DELETE FROM notes WHERE id = 1");
            await cluster.Nodes[1].BackUpNowAsync();
            await WriteAsync("CREATE INDEX by_extra ON notes (extra); DELETE FROM notes");

            async Task WriteAsync(string sql)
            {
                await db.ExecuteAsync(sql);
                points.Add(((await cluster.Nodes[1].GetStatusAsync()).CommitIndex, Describe(db, Everything)));
            }
        }

        Assert.Equal(points[^1].Rows, await ExportAsync("--from", Archive));
        string backup = Path.Combine(_folder.FullName, "backup.snap");
        foreach ((long revision, string rows) in points)
        {
            Assert.Equal(rows, await ExportAsync("--from", Archive, "--revision", $"{revision}"));
            Assert.Equal(0, (await Session.Run("snapshot", "save", backup, "--force", "--from", Archive, "--revision", $"{revision}")).ExitCode);
            Assert.Equal(rows, await ExportAsync("--backup", backup));
        }

        await AssertFailsAsync(2, "It has data of: \"db\"", "other", "--backup", backup);
        await AssertFailsAsync(2, "It has commands for: \"db\"", "other", "--from", Archive);
        await File.WriteAllBytesAsync(backup, (await File.ReadAllBytesAsync(backup))[..^10]);
        await AssertFailsAsync(1, "not an intact backup", "db", "--backup", backup);
    }

    [Fact]
    public async Task Typed_commands_are_never_left_out_and_the_error_names_a_point_that_works()
    {
        long full;
        await using (EmbeddedTestCluster cluster =
            await SteadyCluster.StartAsync(1, AnySql.Services(() => new AnySql(Schema)), options => options.Backup.To = Archive))
        {
            await cluster[1].StateMachine<AnySql>().SendAsync(new Sql("INSERT INTO notes (text) VALUES ('saved')"));
            full = (await cluster[1].BackUpNowAsync()).Revision!.Value;
            await cluster[1].StateMachine<AnySql>().SendAsync(new Sql("DELETE FROM notes"));
        }

        await AssertFailsAsync(1, $"export from that node. Or export the last full backup before that point, with --revision {full}.", "db", "--from", Archive);
        Assert.EndsWith("1,'saved'", await ExportAsync("--from", Archive, "--revision", $"{full}"), StringComparison.Ordinal);
    }

    internal static RemoteDatabase Reach(ProviderCluster cluster, string options = "") =>
        new(DEngineClientOptions.Parse($"{cluster.Nodes.Endpoints[0]},silenceTimeout=60s{options}"), "db");

    private async Task<string> ExportAsync(params string[] options)
    {
        Session session = await Session.Run(["sql", "export", "db", Output, "--json", .. options]);
        Assert.True(session.ExitCode == 0, session.Error);
        Assert.Equal(new FileInfo(Output).Length, JsonElement.Parse(session.Out).GetProperty("bytes").GetInt64());
        Assert.Equal([Output], Directory.GetFileSystemEntries(Path.GetDirectoryName(Output)!));
        string rows;
        await using (SqliteConnection plain = OpenPlain("", Output))
        {
            Assert.Equal("ok", await plain.ExecuteScalarAsync<string>("PRAGMA integrity_check"));
            rows = Describe(plain, Everything);
        }

        File.Delete(Output);
        return rows;
    }

    private async Task AssertFailsAsync(int exitCode, string message, string name, params string[] options)
    {
        Session session = await Session.Run(["sql", "export", name, Output, .. options]);
        Assert.Contains(message, session.Error, StringComparison.Ordinal);
        Assert.Equal(exitCode, session.ExitCode);
        Assert.Empty(Directory.GetFileSystemEntries(Path.GetDirectoryName(Output)!));
    }
}
