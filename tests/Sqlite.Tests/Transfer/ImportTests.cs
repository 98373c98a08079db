using DEngine.Configuration;
using DEngine.Server.Tests;
using Microsoft.Data.Sqlite;
using static DEngine.Sqlite.Tests.Transfer.ImportFolder;

namespace DEngine.Sqlite.Tests.Transfer;

public sealed class ImportTests : IDisposable
{
    private const string Notes = "CREATE TABLE notes (id INTEGER PRIMARY KEY, text TEXT)";

    private const string Schema = """
        CREATE TABLE stores (id INTEGER PRIMARY KEY AUTOINCREMENT, manager INTEGER NOT NULL REFERENCES staff);
        CREATE TABLE staff (id INTEGER PRIMARY KEY, store INTEGER NOT NULL REFERENCES stores, name TEXT UNIQUE, edits INTEGER DEFAULT 0, tag AS (upper(name)));
        CREATE TABLE audit (what);
        CREATE TABLE prices (sku TEXT COLLATE NOCASE, day INTEGER, price REAL, picture BLOB, PRIMARY KEY (sku, day DESC)) WITHOUT ROWID;
        CREATE INDEX by_price ON prices (price);
        CREATE VIRTUAL TABLE search USING fts5(name, content = staff, content_rowid = id);
        CREATE VIRTUAL TABLE manuals USING fts5(text);
        CREATE VIRTUAL TABLE areas USING rtree(id, low, high);
        CREATE VIEW managers AS SELECT stores.id, name FROM stores JOIN staff ON staff.id = manager;
        CREATE TRIGGER hired AFTER INSERT ON staff BEGIN
            INSERT INTO search (rowid, name) VALUES (new.id, new.name);
            INSERT INTO audit VALUES (new.name);
            UPDATE staff SET edits = edits + 1 WHERE id = new.id;
        END
        """;

    private const string Rows = """
        INSERT INTO stores VALUES (1, 7), (90, 7);
        DELETE FROM stores WHERE id = 90;
        INSERT INTO staff (id, store, name) VALUES (7, 1, 'Zoë'), (-3, 1, 'Ada 😀');
        INSERT INTO audit (rowid, what) VALUES (500, 1.0), (600, x'00ff'), (700, NULL), (800, '');
        DELETE FROM audit WHERE rowid = 1;
        INSERT INTO prices VALUES ('tea', 1, 0.1, x''), ('TEA', 2, 1e300, zeroblob(9000)), ('Ā', 1, NULL, NULL);
        INSERT INTO manuals (rowid, text) VALUES (42, 'green tea');
        WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 200) INSERT INTO areas SELECT i, i, i + 1 FROM n;
        ANALYZE
        """;

    private static readonly uint[] Nodes = [1, 2, 3];

    private readonly ImportFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task An_imported_database_is_exported_with_the_expected_rows_after_commands_a_restart_and_a_migration()
    {
        const string Migration = "ALTER TABLE staff ADD COLUMN phone TEXT DEFAULT 'none'; CREATE INDEX by_phone ON staff (phone)";
        string[] commands =
        [
            "INSERT INTO stores (manager) VALUES (7)", "INSERT INTO staff (store, name) VALUES (91, 'Grace')", "INSERT INTO manuals VALUES ('black tea')",
            "UPDATE prices SET price = 2 WHERE sku = 'Tea'", "INSERT INTO areas VALUES (201, 0, 500)",
        ];
        _folder.Databases["db"] = [Schema];
        string source = _folder.Create($"PRAGMA user_version = 77; PRAGMA application_id = 5; {Schema}; {Rows}"), before = _folder.Fingerprint();
        Assert.Equal(11, await _folder.ImportAsync(source, node: 2));
        Assert.Equal(before, _folder.Fingerprint());

        // The other two nodes are a majority, and have imported nothing.
        await using EmbeddedTestCluster cluster = await _folder.StartAsync(3);
        await AssertSameRowsAsync("imported.db");
        foreach ((int index, string command) in commands.Index()) await At(cluster, Nodes[index % 3]).SendAsync(new Sql(command));
        _folder.Create(string.Join(';', commands));
        await Assert.ThrowsAsync<SqlCommandException>(async () => await At(cluster).SendAsync(new Sql("DELETE FROM stores")));

        _folder.Databases["db"] = [Schema, Migration];
        foreach (uint node in Nodes) await cluster.StopNodeAsync(node);
        foreach (uint node in Nodes) await cluster.StartNodeAsync(node, _folder.Services());
        await cluster.WaitForLeaderAsync();
        await AssertSameRowsAsync("restarted.db");
        await Waiting.UntilAsync(
            async () => await Record.ExceptionAsync(() => cluster[1].RaiseVersionAsync("db")) is null && await At(cluster).MigrateAsync() == 2);
        _folder.Create(Migration);
        await AssertSameRowsAsync("migrated.db");
        Assert.Equal("7;42;43;1,Zoë;91,Zoë", Read(_folder.PathOf("3-migrated.db"), """
            SELECT rowid FROM search('zoe') UNION ALL SELECT rowid FROM manuals('tea') UNION ALL SELECT id || ',' || name FROM managers
            """));

        async Task AssertSameRowsAsync(string name)
        {
            foreach (uint node in Nodes)
            {
                string export = _folder.PathOf($"{node}-{name}");
                await At(cluster, node).ExportAsync(export);
                Assert.Equal(Dump(source), Dump(export));
                Assert.Equal("ok", Read(export, "PRAGMA integrity_check"));
            }
        }
    }

    [Theory]
    [InlineData("PRAGMA page_size = 512")]
    [InlineData("PRAGMA page_size = 65536; PRAGMA auto_vacuum = FULL")]
    [InlineData("PRAGMA encoding = 'UTF-16le'")]
    [InlineData("PRAGMA encoding = 'UTF-16be'")]
    public async Task The_settings_of_a_file_do_not_affect_its_rows(string settings)
    {
        const string Command = "INSERT INTO areas SELECT id + 200, low, high FROM areas ORDER BY id";
        string source = _folder.Create($"{settings}; {Schema}; {Rows}");
        await _folder.ImportAsync(source);
        await using EmbeddedTestCluster cluster = await _folder.StartAsync();
        await At(cluster).SendAsync(new Sql(Command));
        _folder.Create(Command);
        await At(cluster).ExportAsync(_folder.PathOf("export.db"));
        Assert.Equal(Dump(source), Dump(_folder.PathOf("export.db")));
        Assert.Equal("ok", Read(_folder.PathOf("export.db"), "PRAGMA integrity_check"));
    }

    [Fact]
    public async Task The_statistics_of_another_build_of_SQLite_are_left_out()
    {
        await _folder.ImportAsync(_folder.Create($"""
            {Notes}; ANALYZE; PRAGMA writable_schema = ON;
            CREATE TABLE sqlite_stat4 (tbl, idx, neq, nlt, ndlt, sample); INSERT INTO sqlite_stat4 (tbl) VALUES ('notes')
            """));
        Assert.Equal("sqlite_stat1", await StartAndReadAsync("SELECT name FROM sqlite_schema WHERE name LIKE 'sqlite_stat_'"));
    }

    [Theory]
    [InlineData("WAL", "-wal")]
    [InlineData("WAL", "-wal", "-shm")]
    [InlineData("DELETE", "-journal")]
    public async Task The_files_of_a_crashed_application_are_imported_with_their_committed_rows_and_stay_unchanged(string mode, params string[] suffixes)
    {
        using (SqliteConnection crashing = Open(_folder.PathOf("live.db")))
        {
            // The small cache makes SQLite write uncommitted pages.
            crashing.Run($"""
                PRAGMA journal_mode = {mode}; {Notes}; INSERT INTO notes (text) VALUES ('committed');
                PRAGMA cache_size = 1; BEGIN; UPDATE notes SET text = 'uncommitted'; INSERT INTO notes (text) VALUES (zeroblob(500000)), (zeroblob(500000))
                """);
            foreach (string suffix in suffixes.Append("")) File.Copy(_folder.PathOf($"live.db{suffix}"), _folder.PathOf($"app.db{suffix}"));
        }

        File.SetAttributes(_folder.PathOf("app.db"), FileAttributes.ReadOnly);
        File.CreateSymbolicLink(_folder.PathOf("link.db"), "app.db");
        string before = _folder.Fingerprint();
        await _folder.ImportAsync(_folder.PathOf("link.db"));
        Assert.Equal(before, _folder.Fingerprint());
        Assert.Equal("1,committed", await StartAndReadAsync("SELECT * FROM notes"));
    }

    [Fact]
    public async Task A_file_that_is_still_open_is_imported_unless_it_is_written_during_the_import()
    {
        using SqliteConnection application = Open(_folder.PathOf("app.db"));
        application.Run($"PRAGMA journal_mode = WAL; {Notes}");
        _folder.Log.OnLine = line => application.Run(line.Contains("converting", StringComparison.Ordinal) ? "INSERT INTO notes VALUES (1, 'late')" : "");
        SqliteImportException rejection = await Assert.ThrowsAsync<SqliteImportException>(() => _folder.ImportAsync(_folder.PathOf("app.db")));
        Assert.Contains("Stop that program", rejection.Message, StringComparison.Ordinal);

        _folder.Log.OnLine = _ => { };
        await _folder.ImportAsync(_folder.PathOf("app.db"));
        Assert.Equal("1,late", await StartAndReadAsync("SELECT * FROM notes"));
    }

    [Fact]
    public async Task An_older_file_is_imported_as_its_version_and_the_later_migrations_run_when_the_version_is_raised()
    {
        _folder.Databases["db"] =
            [$"{Notes}; INSERT INTO notes VALUES (9, random())", "ALTER TABLE notes ADD COLUMN done DEFAULT 0", "UPDATE notes SET done = 1"];
        string source = _folder.Create($"{Notes}; INSERT INTO notes VALUES (1, 'tea')");
        Assert.Matches(@"lacks the column notes\.done.* matches version 1\.", (await _folder.RejectAsync(source)).Message);

        await _folder.ImportAsync([new(source) { Version = 1 }]);
        await using EmbeddedTestCluster cluster = await _folder.StartAsync();
        Assert.Equal("1,tea", await At(cluster).SendAsync(new Sql("SELECT * FROM notes")));
        Assert.Equal(3, await cluster[1].RaiseVersionAsync("db"));
        Assert.Equal("1,tea,1", await At(cluster).SendAsync(new Sql("SELECT * FROM notes")));
    }

    [Theory]
    [InlineData("UPDATE notes SET text = upper(text)")]
    [InlineData("UPDATE notes SET text = upper(text); CREATE INDEX by_text ON notes (text)")]
    [InlineData("UPDATE notes SET text = upper(text); ALTER TABLE notes DROP COLUMN old")]
    public async Task A_file_needs_a_version_if_its_schema_does_not_show_whether_the_last_migration_has_run(string migration)
    {
        const string First = $"{Notes}; ALTER TABLE notes ADD COLUMN old";
        _folder.Databases["db"] = [First, migration];
        string source = _folder.Create($"{First}; INSERT INTO notes (text) VALUES ('tea')");
        Assert.Contains("matches both version 1", (await _folder.RejectAsync(source)).Message, StringComparison.Ordinal);

        await _folder.ImportAsync([new(source) { Version = 1 }]);
        await using EmbeddedTestCluster cluster = await _folder.StartAsync();
        await Waiting.UntilAsync(
            async () => await Record.ExceptionAsync(() => cluster[1].RaiseVersionAsync("db")) is null && await At(cluster).MigrateAsync() == 2);
        Assert.Equal("TEA", await At(cluster).SendAsync(new Sql("SELECT text FROM notes")));
    }

    [Fact]
    public async Task A_file_needs_no_version_if_it_has_what_only_the_last_migration_creates()
    {
        const string Last = "ALTER TABLE notes ADD COLUMN done";
        _folder.Databases["db"] = [Notes, "UPDATE notes SET text = upper(text)", Last];
        await _folder.ImportAsync(_folder.Create($"{Notes}; {Last}; INSERT INTO notes VALUES (1, 'TEA', 0)"));
        Assert.Equal("1,TEA,0", await StartAndReadAsync("SELECT * FROM notes"));
    }

    [Fact]
    public async Task An_export_or_a_copy_of_a_node_s_file_is_imported_and_a_migration_of_its_rows_is_not_skipped_silently()
    {
        _folder.Databases["db"] = [$"{Notes}; INSERT INTO notes VALUES (1, 'tea')"];
        await using (EmbeddedTestCluster cluster = await _folder.StartAsync())
        {
            await At(cluster).ExportAsync(_folder.PathOf("export.db"));
            using SqliteConnection copy = Open(_folder.PathOf("copy.db"));
            using SqliteConnection own = Connections.Open(At(cluster).Local.Files.Current.Directory.DatabasePath, SqliteOpenMode.ReadOnly);
            own.BackupDatabase(copy);
        }

        _folder.Databases["db"] = [Notes, "UPDATE notes SET text = upper(text)"];
        foreach (string file in (string[])["export.db", "copy.db"])
        {
            Directory.Delete(_folder.DataRoot, recursive: true);
            Assert.Contains("matches both version 1", (await _folder.RejectAsync(_folder.PathOf(file))).Message, StringComparison.Ordinal);
            await _folder.ImportAsync([new(_folder.PathOf(file)) { Version = 1 }]);
            Assert.Equal("1,tea", await StartAndReadAsync("SELECT * FROM notes"));
        }
    }

    [Fact]
    public async Task Several_databases_are_imported_together_and_the_rest_of_the_node_starts_empty()
    {
        _folder.Databases["other"] = _folder.Databases["new"] = [Notes];
        SqliteImportSource first = new(_folder.Create("CREATE TABLE a AS SELECT 'first'")) { Database = "db" };
        SqliteImportSource second = new(_folder.Create($"{Notes}; INSERT INTO notes VALUES (1, 'second')", "other.db")) { Database = "other" };
        await Assert.ThrowsAsync<ArgumentException>(() => _folder.ImportAsync(first.Path));
        await Assert.ThrowsAsync<ArgumentException>(() => _folder.ImportAsync([first, first]));
        await Assert.ThrowsAsync<ArgumentException>(() => _folder.ImportAsync([first with { Version = 2 }]));
        await _folder.ImportAsync([second, first]);

        await using EmbeddedTestCluster cluster = await _folder.StartAsync();
        Assert.Equal("first", await At(cluster).SendAsync(new Sql("SELECT * FROM a")));
        Assert.Equal("1,second", await At(cluster, name: "other").SendAsync(new Sql("SELECT * FROM notes")));
        Assert.Equal("", await At(cluster, name: "new").SendAsync(new Sql("SELECT * FROM notes")));
        await cluster[1].Client.PutAsync("key", "value");
        await cluster.StartNodeAsync(1);
        Assert.Equal("value", (await cluster[1].Client.GetAsync("key"))?.ValueText);
    }

    [Fact]
    public async Task Nodes_that_have_imported_the_same_file_form_a_cluster()
    {
        string source = _folder.Create($"{Schema}; {Rows}");
        foreach (uint node in Nodes) await _folder.ImportAsync(source, node);
        await using EmbeddedTestCluster cluster = await _folder.StartAsync(3);
        foreach (uint node in Nodes) Assert.Equal("1,Zoë", await At(cluster, node).QueryAsync(db => AnySql.Read(db, "SELECT * FROM managers")));
    }

    [Fact]
    public async Task Nodes_that_have_imported_different_files_reject_each_other()
    {
        foreach (uint node in Nodes) await _folder.ImportAsync(_folder.Create($"CREATE TABLE a AS SELECT {node / 3} AS x", $"{node}.db"), node);
        ClusterMember[] members = [.. FreePorts.Take(3).Select((port, index) => new ClusterMember { Id = (uint)index + 1, Address = $"127.0.0.1:{port}" })];
        EmbeddedEngine[] engines = await Task.WhenAll(members.Select(member => EmbeddedEngine.StartAsync(
            new DEngineOptions
            {
                Cluster = new() { NodeId = member.Id, ListenAddress = member.Address, InitialCluster = [.. members], DbRootDir = _folder.DataRoot },
            },
            _folder.Services())));
        try
        {
            await Waiting.UntilAsync(
                () => _folder.Log.LinesOf("DEngine.Transport").Any(line => line.Contains("different cluster history", StringComparison.Ordinal)));
            Assert.DoesNotContain(engines, engine => engine.IsLeader);
        }
        finally
        {
            await Task.WhenAll(engines.Select(engine => engine.StopAsync()));
        }
    }

    [Fact]
    public async Task An_import_never_replaces_data()
    {
        string other = _folder.Create("CREATE TABLE a AS SELECT 'other'", "other.db");
        await _folder.ImportAsync(_folder.Create("CREATE TABLE a AS SELECT 'first'"));
        for (int run = 0; run < 2; run++)
        {
            IOException failure = await Assert.ThrowsAsync<IOException>(() => _folder.ImportAsync(other));
            Assert.Contains("already contains data", failure.Message, StringComparison.Ordinal);
            Assert.Equal("first", await StartAndReadAsync("SELECT * FROM a"));
        }
    }

    [Theory]
    [InlineData("copying")]
    [InlineData("checking")]
    [InlineData("converting")]
    [InlineData("writing")]
    public async Task An_interrupted_import_leaves_nothing_that_a_node_starts_from_and_can_be_repeated(string stage)
    {
        string source = _folder.Create("CREATE TABLE a AS SELECT 'first'"), data = Path.Combine(_folder.DataRoot, "1"), killed = $"{data}-killed";
        using var cancellation = new CancellationTokenSource();
        _folder.Log.OnLine = line =>
        {
            if (!line.StartsWith($"Importing: {stage}", StringComparison.Ordinal)) return;

            // A kill would leave the files as they are now. The locked ones are left out.
            foreach (string file in Directory.GetFiles(data, "*", SearchOption.AllDirectories))
            {
                string copy = Path.Combine(killed, Path.GetRelativePath(data, file));
                Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
                _ = Record.Exception(() => File.Copy(file, copy));
            }

            cancellation.Cancel();
        };
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => _folder.ImportAsync(source, cancellationToken: cancellation.Token));
        Assert.False(Directory.Exists(data));

        _folder.Log.OnLine = _ => { };
        Directory.Move(killed, data);
        Assert.Contains("run the import again", (await Assert.ThrowsAnyAsync<IOException>(() => _folder.StartAsync())).Message, StringComparison.Ordinal);
        await _folder.ImportAsync(source);
        Assert.Equal("first", await StartAndReadAsync("SELECT * FROM a"));
    }

    private async Task<string> StartAndReadAsync(string sql)
    {
        await using EmbeddedTestCluster cluster = await _folder.StartAsync();
        return await At(cluster).QueryAsync(db => AnySql.Read(db, sql));
    }
}
