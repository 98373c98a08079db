using DEngine.Core.Persistence;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Primitives;
using DEngine.Testing;
using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite.Tests;

public sealed class SnapshotTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("dengine-sqlite-").FullName;

    public static TheoryData<string> Cases => [.. AllCases.Select(test => test.Name)];

    private static IEnumerable<StateMachineCase> AllCases => StateMachineConformance.Cases.Union(DurableStateMachineConformance.Cases);

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [MemberData(nameof(Cases))]
    public void The_database_passes_the_conformance_suites(string name)
    {
        using var fixture = new DatabaseFixture();
        AllCases.Single(test => test.Name == name).Run(fixture);
    }

    [Theory]
    [InlineData(
        """"
        CREATE TABLE "odd ""name" (v, twice AS (v || v), kept AS (typeof(v)) STORED);
        INSERT INTO "odd ""name" VALUES (0), (NULL), (1), (1.0), (9e999), (''), (x''), (x'00ff'), ('a' || char(0) || 'ü'),
        (CAST(x'ff80' AS TEXT)), (-9223372036854775808);
        DELETE FROM "odd ""name" WHERE v = 0
        """",
        """"SELECT rowid, typeof(v), hex(v), hex(twice), kept FROM "odd ""name" """")]
    [InlineData(
        "CREATE TABLE t (a COLLATE NOCASE, b, PRIMARY KEY (b DESC, a COLLATE BINARY)) WITHOUT ROWID; INSERT INTO t VALUES ('a', 1), ('A', 1), ('b', 2)",
        "SELECT * FROM t")]
    [InlineData("CREATE TABLE t (rowid, _rowid_); INSERT INTO t (oid, rowid) VALUES (7, 'a')", "SELECT oid, * FROM t")]
    [InlineData(
        "CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO t VALUES (1), (5); DELETE FROM t WHERE id = 5",
        "INSERT INTO t VALUES (NULL) RETURNING id")]
    [InlineData(
        """
        CREATE TABLE t (a); CREATE TABLE fired (name); CREATE VIEW v AS SELECT * FROM fired /* end */ ;
        CREATE TRIGGER z AFTER INSERT ON t BEGIN INSERT INTO fired VALUES ('z'); END;
        CREATE TRIGGER a AFTER INSERT ON t BEGIN INSERT INTO fired VALUES ('a'); END;
        INSERT INTO t VALUES (1)
        """,
        "INSERT INTO t VALUES (2); SELECT * FROM v")]
    [InlineData(
        """
        CREATE TABLE t (a, b, c); CREATE INDEX gone ON t (c); CREATE INDEX z ON t (a, b DESC) ; CREATE INDEX y ON t (a, c) -- end
        ; DROP INDEX gone; INSERT INTO t VALUES (1, 1, 1), (1, 2, 2), (1, 3, 3)
        """,
        "SELECT * FROM t WHERE a = 1 LIMIT 1")]
    [InlineData(
        "CREATE TABLE t (a CHECK (a > CURRENT_DATE OR a < '2000'), b AS (date(a))); INSERT INTO t VALUES ('1999-01-01'); ALTER TABLE t ADD c DEFAULT 5",
        "SELECT * FROM t")]
    [InlineData(
        """
        CREATE VIRTUAL TABLE first USING fts5(text, prefix = 2); INSERT INTO first VALUES ('green tea'), ('black tea tea'); ALTER TABLE first RENAME TO search;
        CREATE VIRTUAL TABLE words USING fts5vocab(search, row)
        """,
        "INSERT INTO search VALUES ('tea'); INSERT INTO search (search) VALUES ('integrity-check'); "
            + "SELECT rowid, rank FROM search('te*'); SELECT * FROM words")]
    [InlineData(
        "CREATE VIRTUAL TABLE search USING fts5(text, content = ''); INSERT INTO search (rowid, text) VALUES (4, 'tea')",
        "SELECT rowid FROM search('tea')")]
    [InlineData(
        "CREATE VIRTUAL TABLE boxes USING rtree(id, low, high); WITH n(i) AS (SELECT 1 UNION SELECT i + 1 FROM n LIMIT 500) "
            + "INSERT INTO boxes SELECT i, i, i + 2 FROM n",
        "INSERT INTO boxes VALUES (NULL, 0, 400); SELECT id FROM boxes WHERE low < 300 AND high > 300")]
    [InlineData(
        "CREATE VIRTUAL TABLE search USING fts5(text, content = '', contentless_delete = 1); INSERT INTO search (rowid, text) VALUES (1, '')",
        "INSERT INTO search (rowid, text) VALUES (2, 'tea'); SELECT rowid FROM search('tea')")]
    [InlineData(
        "CREATE VIRTUAL TABLE search USING fts5(text); INSERT INTO search VALUES ('tea')",
        "INSERT INTO search (search) VALUES ('rebuild'); SELECT rowid FROM search('tea')")]
    [InlineData("CREATE TABLE t AS SELECT CAST(1 AS REAL) AS a UNION ALL SELECT 2; CREATE INDEX i ON t (a)", "SELECT a / 2, typeof(a) FROM t WHERE a < 2")]
    [InlineData("CREATE TABLE t (a); INSERT INTO t VALUES (1), (zeroblob(3000000)), (2)", "SELECT length(a) FROM t")]
    public void A_restored_database_behaves_like_the_original(string migration, string probe)
    {
        using Replica original = new(migration), restored = new(migration);
        original.Run("SELECT 1");
        restored.RestoreFrom(original);
        Assert.Equal(original.Digest(), restored.Digest());
        string expected = original.Run(probe);
        Assert.NotEmpty(expected);
        Assert.Equal(expected, restored.Run(probe));
        Assert.Equal(original.Digest(), restored.Digest());
        Assert.All(original.Snapshot(), piece => Assert.InRange(piece.Length, 1, 128 << 10));
    }

    /// <summary>Indexes that are filled row by row have partly empty pages, so the size also shows that they were sorted, as the original ones were.</summary>
    [Theory]
    [InlineData("(id INTEGER PRIMARY KEY AUTOINCREMENT, a TEXT, b REAL)", "CREATE INDEX z ON t (a); CREATE UNIQUE INDEX y ON t (b, a DESC)")]
    [InlineData("(id INTEGER PRIMARY KEY DESC, a UNIQUE COLLATE NOCASE, b NUMERIC)", "CREATE UNIQUE INDEX z ON t (lower(a)) WHERE t.id % 2")]
    [InlineData("(id ANY, a TEXT PRIMARY KEY, b REAL, c TEXT AS (a || b)) STRICT", "CREATE INDEX z ON t (c)")]
    [InlineData("(id, a, b DOUBLE, c AS (id * 2) STORED, PRIMARY KEY (id, b DESC), UNIQUE (a)) WITHOUT ROWID", "CREATE INDEX z ON t (c, a)")]
    public void A_large_table_is_restored_with_compact_indexes_in_their_original_order(string table, string indexes)
    {
        const string Schema = "SELECT group_concat(name || coalesce(sql, '')) FROM sqlite_schema";
        string migration = $"""
            CREATE TABLE t {table};
            WITH n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 30000)
            INSERT INTO t (id, a, b) SELECT i, printf('key %032x', i * 2654435761 % 4294967296), i % 2 FROM n;
            {indexes}; CREATE TABLE later (a UNIQUE); INSERT INTO later VALUES (1)
            """;
        using Replica original = new(migration), restored = new(migration);
        original.Run("SELECT 1");
        restored.RestoreFrom(original);
        Assert.Equal(original.Digest(), restored.Digest());
        Assert.Equal("", restored.CheckIntegrity());
        Assert.True(restored.Reject("INSERT INTO t (id, a, b) SELECT id + 100000, a, b FROM t LIMIT 1").IsConstraintViolation);
        restored.Publish();

        using SqliteConnection first = Connections.Open(original.Database.Files.Current.Directory.DatabasePath, SqliteOpenMode.ReadWrite);
        using SqliteConnection second = Connections.Open(restored.Database.Files.Current.Directory.DatabasePath, SqliteOpenMode.ReadOnly);
        Assert.Equal(AnySql.Read(first, Schema), AnySql.Read(second, Schema));
        foreach ((string index, _, _) in IndexBuilder.ReadIndexes(first, TableLayout.Read(first, "t"))) first.Run($"REINDEX {index}");
        Assert.InRange(UsedPages(second), 1, UsedPages(first) * 1.01);

        static double UsedPages(SqliteConnection file) => file.SelectNumber("PRAGMA page_count") - file.SelectNumber("PRAGMA freelist_count");
    }

    [Fact]
    public void A_schema_larger_than_the_limit_for_an_initial_state_survives_a_snapshot()
    {
        string schema = string.Concat(Enumerable.Range(0, 12).Select(table => $"CREATE TABLE t{table} (a DEFAULT '{new string('x', 100_000)}');"));
        using Replica original = new(schema), restored = new(schema);
        Assert.InRange(original.Snapshot().Sum(piece => piece.Length), 1, 100);
        original.Run("SELECT 1");
        restored.RestoreFrom(original);
        Assert.Equal("100000", restored.Run("INSERT INTO t11 DEFAULT VALUES RETURNING length(a)"));
    }

    [Fact]
    public void A_reopened_directory_has_the_rows_and_receipts_of_the_published_batches_only()
    {
        const string Schema = "CREATE TABLE t (a)";
        using (Replica initial = new(Schema), first = new(Schema, "CREATE TABLE later (a)"))
        {
            first.RestoreFrom(initial, _directory);
            for (byte number = 1; number <= 3; number++)
            {
                first.Run($"INSERT INTO t VALUES ({number})");
                first.Machine.Publish(number, new StateReceipt(number, new[] { number }, DeleteBefore: number - 1));
            }

            first.Machine.BeginSync()();
            first.Raise();
            first.Run("INSERT INTO t VALUES (4)");
        }

        using var second = new Replica(Schema);
        Assert.Equal(3, second.Machine.Open(_directory));
        Assert.Null(second.Machine.ReadReceipt(1));
        Assert.Equal([2], second.Machine.ReadReceipt(2)!);
        Assert.Equal("1;2;3", second.Run("SELECT a FROM t"));
        second.Reject("SELECT * FROM later");
    }

    [Theory]
    [InlineData(null)]
    [InlineData("")]
    [InlineData("This is not a database, although it is long enough to have the header of one. This is not a database, although it is long enough.")]
    public void A_missing_or_overwritten_database_is_reported_as_corrupted(string? content)
    {
        if (content is not null) File.WriteAllText(Path.Combine(_directory, "database.db"), content);
        using var replica = new Replica("CREATE TABLE t (a)");
        Assert.Throws<StorageDamagedException>(() => replica.Machine.Open(_directory));
    }

    [Fact]
    public void A_snapshot_of_another_state_machine_is_rejected()
    {
        using var replica = new Replica("CREATE TABLE t (a)");
        using IStateRestore restore = replica.Machine.BeginRestore();
        Assert.Throws<InvalidDataException>(() => restore.Read("CREATE TABLE t (a)"u8));
    }

    /// <summary>The suite batches the commands differently on each replica, which must not show in the full-text index.</summary>
    private sealed class DatabaseFixture : DurableStateMachineFixture
    {
        private const string Schema = """
            CREATE TABLE notes (id INTEGER PRIMARY KEY AUTOINCREMENT, key UNIQUE, text, salt DEFAULT (randomblob(9)), at DEFAULT (strftime('%s %f')));
            CREATE VIRTUAL TABLE search USING fts5(text, content = notes, content_rowid = id);
            CREATE TRIGGER added AFTER INSERT ON notes BEGIN INSERT INTO search (rowid, text) VALUES (new.id, new.text); END;
            CREATE TRIGGER removed AFTER DELETE ON notes BEGIN INSERT INTO search (search, rowid, text) VALUES ('delete', old.id, old.text); END;
            """;

        private readonly CommandTable _commands = new AnySql(Schema).Commands;

        public override IReadOnlyList<byte[]> MalformedCommands { get; } = [[], "Sql {} 00000000"u8.ToArray()];

        public override IStateMachine Create() => new AnySql(Schema, "CREATE VIRTUAL TABLE tags USING fts5(tag)");

        public override IVersionedStateMachine CreateEarlierVersion() => new AnySql(Schema);

        public override byte[] MakeCommand(ref DeterministicRandom random) => _commands.Write(new Sql(random.Next(10) switch
        {
            < 6 => $"INSERT INTO notes (key, text) VALUES ({random.Next(random.Chance(0.5) ? 20 : 1_000_000)}, 'w{random.Next(50)} ' || hex(zeroblob(400))) "
                + "RETURNING id, random()",
            < 7 => $"DELETE FROM notes WHERE key = {random.Next(20)}",
            < 8 => $"INSERT INTO tags (rowid, tag) VALUES ({random.Next(100)}, 't{random.Next(9)}')",
            < 9 => $"INSERT INTO tags VALUES ('lost'); SELECT json('{random.Next(2)}{random.Next(2)}')",
            _ => $"SELECT rowid FROM search('w{random.Next(50)}') ORDER BY rank LIMIT 3",
        }));

        public override string ReadPublished(IStateMachine machine)
        {
            if (((AnySql)machine).Files.Existing is not { } file) return "";
            using var connection = new QueryConnection(file);
            return connection.Begin() ? AnySql.Read(connection, "SELECT id, key, hex(salt), at FROM notes ORDER BY id") : "";
        }
    }
}
