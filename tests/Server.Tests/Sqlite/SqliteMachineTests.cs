using System.Buffers;
using System.Text.Json;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Primitives;
using DEngine.Testing;

namespace ReplicatedSqlite.Tests;

/// <summary>The state machine of examples/sqlite, without a cluster.</summary>
public sealed class SqliteMachineTests : IDisposable
{
    private readonly ShopFixture _fixture = new();

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public void The_shop_passes_the_conformance_suite() => Assert.Equal(StateMachineConformance.Cases.Count, StateMachineConformance.RunAll(() => new ShopFixture()));

    [Fact]
    public void A_restore_keeps_every_kind_of_value_table_and_trigger()
    {
        using AnySql first = new(_fixture.NewFolder()), second = new(_fixture.NewFolder());
        Apply(first, """
            CREATE TABLE "odd ""name" (v, twice AS (v || v)); CREATE TABLE keyed (a, b, PRIMARY KEY (b, a)) WITHOUT ROWID;
            CREATE TABLE fired (id INTEGER PRIMARY KEY AUTOINCREMENT); CREATE VIEW seen AS SELECT * FROM keyed;
            CREATE TRIGGER fires AFTER INSERT ON keyed BEGIN INSERT INTO fired VALUES (NULL); END;
            INSERT INTO "odd ""name" VALUES (0), (NULL), (1), (1.0), (''), (x''), (x'00ff'), ('a' || char(0) || 'ü'), (-9223372036854775808);
            DELETE FROM "odd ""name" WHERE v = 0; INSERT INTO keyed VALUES (1, 2), (2, 1); DELETE FROM fired WHERE id = 2;
            """);
        Copy(first, second);
        foreach (AnySql machine in new[] { first, second }) Apply(machine, "INSERT INTO keyed VALUES (3, 3)");
        foreach (string sql in new[] { """SELECT rowid, typeof(v), hex(v), hex(twice) FROM "odd ""name" """, "SELECT * FROM seen" }) Assert.Equal(Text(first.Read(new(sql))), Text(second.Read(new(sql))));
        Assert.Equal("[[1],[3]]", Text(second.Read(new("SELECT id FROM fired"))));
    }

    [Fact]
    public void A_migration_that_rebuilds_a_table_keeps_the_rows_that_refer_to_it_and_can_be_restored()
    {
        const string rebuild = "CREATE TABLE next (id INTEGER PRIMARY KEY); INSERT INTO next SELECT id FROM parent; DROP TABLE parent; ALTER TABLE next RENAME TO parent";
        using AnySql first = new(_fixture.NewFolder(), rebuild), second = new(_fixture.NewFolder());
        Apply(first, """
            CREATE TABLE parent (id INTEGER PRIMARY KEY AUTOINCREMENT); CREATE TABLE child (id REFERENCES parent ON DELETE CASCADE);
            INSERT INTO parent VALUES (1), (2); INSERT INTO child VALUES (1), (2);
            """);
        first.OnVersionRaised(1, new ApplyContext(2));
        Apply(first, "DELETE FROM parent WHERE id = 2");
        Copy(first, second);
        Assert.Equal("[[1]]", Text(second.Read(new("SELECT id FROM child"))));
    }

    [Theory]
    [InlineData("DELETE FROM orders", "only SELECT")]
    [InlineData("SELECT 1; SELECT 2", "one statement")]
    [InlineData("SELECT 1<NUL>", "NUL")]
    [InlineData("ATTACH ':memory:' AS other", "only SELECT")]
    [InlineData("SELECT * FROM nothing_like_it", "no such table")]
    [InlineData("SELECT ?1", "Must add values")]
    [InlineData("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT i FROM n", "more than 8 MiB")]
    public void A_wrong_query_is_refused_with_its_cause(string sql, string cause)
    {
        using var shop = new Shop(_fixture.NewFolder());
        Assert.Contains(cause, Assert.Throws<BadQueryException>(() => shop.Read(new Query(sql.Replace("<NUL>", "\0", StringComparison.Ordinal)))).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_second_instance_deletes_the_files_of_an_ended_one_and_not_those_of_a_running_one()
    {
        ScratchFolder folder = _fixture.NewFolder();
        using var shop = new Shop(folder);
        string[] ended = [Path.Combine(folder.Path, "scratch-ended.lock"), Path.Combine(folder.Path, "scratch-ended-1.db")];
        foreach (string file in ended) File.WriteAllBytes(file, []);
        new Shop(folder).Dispose();
        Assert.DoesNotContain(ended, File.Exists);
        Assert.Equal("[[0]]", Text(shop.Read(new Query("SELECT count(*) FROM orders"))));
    }

    private static string Text(Rows rows) => JsonSerializer.Serialize(rows.Values);

    private static void Copy(AnySql from, AnySql to)
    {
        IStateRestore restore = to.BeginRestore();
        using IStateCapture capture = from.Capture();
        for (var piece = new ArrayBufferWriter<byte>(); capture.WriteNext(piece); piece.ResetWrittenCount()) restore.Read(piece.WrittenSpan);
        to.Restore(restore, 1);
    }

    private static void Apply(AnySql machine, string sql)
    {
        machine.Apply(new ApplyContext(1), AnySql.Encode(sql), new ArrayBufferWriter<byte>());
        machine.Publish(1);
    }

    private sealed class AnySql(ScratchFolder folder, string migration = "") : SqliteStateMachine<string>(folder, "CREATE TABLE unused (a)")
    {
        public override int Version => 1;

        protected override long Apply(string command, Database database, in ApplyContext context) => database.Run(command);

        protected override int VersionOf(string command) => 1;

        protected override void Migrate(Database database, int fromVersion, int toVersion) => database.Run(migration);
    }

    private sealed class ShopFixture : StateMachineFixture
    {
        private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-sqlite-");
        private readonly Dictionary<IStateMachine, ScratchFolder> _folders = [];

        public override IReadOnlyList<byte[]> MalformedCommands { get; } = [[], "{}"u8.ToArray(), """{"$type":"order","Sku":null,"Count":1}"""u8.ToArray()];

        public ScratchFolder NewFolder() => new(Path.Combine(_directory.FullName, Path.GetRandomFileName()));

        public override IStateMachine Create()
        {
            ScratchFolder folder = NewFolder();
            var shop = new Shop(folder);
            _folders[shop] = folder;
            return shop;
        }

        public override IStateMachine Restart(IStateMachine stopped) => new Shop(_folders[stopped]);

        public override byte[] MakeCommand(ref DeterministicRandom random)
        {
            string sku = $"sku {random.Next(8)}";
            return Shop.Encode(random.Next(10) switch
            {
                < 3 => new Restock(sku, (int)random.Next(12) - 2),
                < 9 => new PlaceOrder(sku, (int)random.Next(4), new string('ü', (int)random.Next(900))),
                _ => new CancelOrder(random.Next(150)),
            });
        }

        public override string ReadPublished(IStateMachine machine) =>
            Text(((Shop)machine).Read(new Query("SELECT sku, stock, (SELECT group_concat(id) FROM orders WHERE sku = products.sku) FROM products ORDER BY sku")));

        public override void Dispose()
        {
            _directory.Delete(recursive: true);
            base.Dispose();
        }
    }
}
