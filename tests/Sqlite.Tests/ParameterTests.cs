using System.Dynamic;
using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite.Tests;

/// <summary>Parameters work as in Dapper and Microsoft.Data.Sqlite.</summary>
public sealed class ParameterTests : IDisposable
{
    private readonly Handlers _handlers = new();
    private readonly Replica _replica;

    public ParameterTests() => _replica = new Replica(_handlers);

    private enum Small : byte { None, Two = 2 }

    public void Dispose() => _replica.Dispose();

    [Theory]
    [InlineData("SELECT ?, ?, ?", "a,b,c")]
    [InlineData("SELECT ?3, ?1, ?3", "c,a,c")]
    [InlineData("SELECT ?2, ?, ?1", "b,c,a")]
    [InlineData("SELECT ?; SELECT ?, ?", "a;b,c")]
    [InlineData("SELECT ?1, ?2; SELECT ?1, ?3", "a,b;a,c")]
    [InlineData("SELECT '?;@x', ? AS \"?\", ? AS [:y] /* ?; */, ? AS a$b -- ?", "?;@x,a,b,c")]
    public void Positional_parameters_are_numbered_across_the_statements_of_a_call(string sql, string expected) =>
        Assert.Equal(expected, Select(sql, "a", "b", "c"));

    [Fact]
    public void Named_values_come_from_an_object_or_a_dictionary()
    {
        dynamic expando = new ExpandoObject();
        (expando.id, expando.name) = (1, "tea");
        object[] sources =
        [
            new { id = 1, name = "tea", unused = new object() }, new Item(1, "tea"), new HidingItem(), (object)expando,
            new Dictionary<string, object?> { ["@id"] = 1, ["NAME"] = "tea", ["unused"] = null },
            new Dictionary<string, string> { ["id"] = "1", ["name"] = "tea" },
        ];
        Assert.All(sources, source => Assert.Equal("1,tea;tea,1", Select("SELECT @id, $name; SELECT :Name, @id", source)));
        Assert.Equal("1,2,1", Select("SELECT @a, @A, @b IS NULL", new { a = 1, A = 2, b = (string?)null }));
    }

    [Fact]
    public void A_list_parameter_is_expanded_after_IN()
    {
        const string Sql = "SELECT id FROM t WHERE id > @low AND id IN @ids AND id < @high; SELECT count(*) FROM t WHERE id NOT IN@ids";
        (object? Ids, string Expected)[] cases =
        [
            (new[] { 1, 3 }, "1;3;1"), (new List<long> { 2, 3 }, "2;3;1"), (Enumerable.Range(2, 2000), "2;3;1"), (new[] { DayOfWeek.Tuesday }, "2;2"),
            (Array.Empty<string>(), "3"), (null, "3"), (new[] { Small.Two }, "2;2"), (new HashSet<string> { "1" }, "1;2"),
        ];
        Assert.All(cases, test => Assert.Equal(test.Expected, Select(Sql, new { low = 0, ids = test.Ids, high = 9 })));
        Assert.Equal("1,1", Select("SELECT x'01' IN @blobs, x'01' = @blob", new { blobs = new List<byte[]> { new byte[] { 1 } }, blob = new byte[] { 1 } }));
        Assert.Equal(2, Run(db => db.Execute("DELETE FROM t WHERE id IN @ids", new { ids = Enumerable.Range(2, 5) })));
    }

    [Fact]
    public void A_parameter_that_does_not_fit_its_value_fails_with_advice()
    {
        (string Sql, object?[] Arguments, string Advice)[] cases =
        [
            ("SELECT @id, @nme", [new Item(1, "tea")], "no public property nme"),
            ("SELECT @id", [new Dictionary<string, int>()], "no key id"),
            ("SELECT @id", [new { Id = 1, ID = 2 }], "Several names"),
            ("SELECT @length", ["text"], "one object or dictionary"),
            ("SELECT @id", [null], "one object or dictionary"),
            ("SELECT @id", [new List<Item> { new(1, "tea") }], "once for each"),
            ("SELECT @id, ?", [new { id = 1 }], "one kind"),
            ("SELECT ?", [new { id = 1 }], "name the parameters"),
            ("SELECT ?; SELECT ?", [1], "uses 2 arguments"),
            ("SELECT ?0", [1], "not a valid parameter"),
            ("SELECT 1 IN ?", [new List<int> { 1 }], "IN @ids"),
            ("SELECT 1 IN (@ids)", [new { ids = new List<int> { 1 } }], "without parentheses"),
            ("SELECT 1 IN @ids", [new { ids = "1, 2" }], "needs a list"),
            ("SELECT ?", [double.NaN], "NaN"),
        ];
        Assert.All(cases, test =>
            Assert.Contains(test.Advice, Assert.Throws<ApplyFailedException>(() => Run(db => db.Execute(test.Sql, test.Arguments))).Message));
    }

    [Fact]
    public void Values_are_stored_as_Microsoft_Data_Sqlite_stores_them()
    {
        var time = new DateTime(2031, 2, 3, 4, 5, 6, DateTimeKind.Utc);
        object?[] values =
        [
            null, DBNull.Value, "", "a\0b\u00e9\ud800", long.MinValue, -1, true, false, 1.0, -0.0, double.PositiveInfinity, 0.1f,
            Array.Empty<byte>(), new byte[] { 0, 1 },
            Guid.Parse("0f8fad5b-d9cb-469f-a165-70867728950e"), time, time.AddTicks(120), DateTime.MinValue, new DateTimeOffset(time),
            new DateTimeOffset(time.AddTicks(1)).ToOffset(TimeSpan.FromMinutes(-210)), 0m, 1.50m, decimal.MinValue, 1e-28m, 'x', (byte)1, ulong.MaxValue,
            DayOfWeek.Friday, DateOnly.FromDateTime(time), TimeOnly.FromDateTime(time), TimeSpan.FromHours(25),
        ];
        using SqliteConnection plain = Connections.Open(":memory:", SqliteOpenMode.Memory);
        Assert.All(values, value =>
        {
            string expected = plain.Select("SELECT typeof(?1) || hex(?1)", static row => row.GetString(0), value ?? DBNull.Value)[0];
            Run(db => db.Execute("UPDATE t SET v = ? WHERE id = 1", [value]) + db.Execute("UPDATE t SET v = @value WHERE id = 2", new { value }));
            Assert.Equal($"{expected};{expected}", _replica.Run("SELECT typeof(v) || hex(v) FROM t WHERE id < 3"));

            // EF Core and ADO.NET convert a parameter at the sender, where its type and size count too.
            foreach ((SqliteType type, int? size) in Enum.GetValues<SqliteType>().SelectMany(type => new[] { (type, (int?)null), (type, 1) }))
            {
                var parameter = new SqliteParameter("@v", type) { Value = value ?? DBNull.Value };
                if (size is not null) parameter.Size = size.Value;
                using var select = new SqliteCommand("SELECT typeof(@v) || hex(@v)", plain) { Parameters = { parameter } };
                object stored = ValueConversion.ToStored(parameter) ?? DBNull.Value;
                Assert.Equal(select.ExecuteScalar(), plain.Select("SELECT typeof(?1) || hex(?1)", static row => row.GetString(0), stored)[0]);
            }
        });
    }

    [Fact]
    public void A_scalar_is_the_first_value_and_Execute_counts_the_rows_of_all_statements()
    {
        Assert.Equal(4, Run(db => db.ExecuteScalar<long>("INSERT INTO t (v) VALUES (@v), (@v); SELECT last_insert_rowid() - 1; SELECT 9", new { v = 1 })));
        Assert.Equal(6, Run(db => db.ExecuteScalar<int>("INSERT INTO t (v) VALUES (?) RETURNING id", 'x')));
        Assert.Equal((0, null), Run(db => (db.ExecuteScalar<int>("SELECT NULL"), db.ExecuteScalar<long?>("SELECT NULL"))));
        Assert.Throws<ApplyFailedException>(() => Run(db => db.ExecuteScalar<int>("SELECT 1 << 40")));
        Assert.Equal(8, Run(db => db.Execute("UPDATE t SET v = ? RETURNING id; SELECT 1; DELETE FROM t WHERE id > ?; ANALYZE", 1, 4)));
    }

    [Theory]
    [InlineData("'tea'")]
    [InlineData("''")]
    [InlineData("'12 cups'")]
    [InlineData("'NaN'")]
    [InlineData("x'01'")]
    public void A_scalar_that_is_not_a_number_fails_the_command_if_a_number_is_expected(string value)
    {
        string sql = $"UPDATE t SET v = 1; SELECT {value}";
        Func<DatabaseWriter, object?>[] reads =
            [db => db.ExecuteScalar<long>(sql), db => db.ExecuteScalar<int?>(sql), db => db.ExecuteScalar<double>(sql), db => db.ExecuteScalar<bool>(sql)];
        Assert.All(reads, read => Assert.Equal("InvalidCastException", Assert.Throws<ApplyFailedException>(() => Run(read)).ExceptionType));
        Assert.Equal("0", _replica.Run("SELECT count(v) FROM t"));
    }

    [Fact]
    public void A_scalar_can_be_a_number_that_is_stored_as_text_and_an_entry_of_the_previous_level_reads_other_text_as_0()
    {
        Assert.Equal((-12, 1500), Run(db => (db.ExecuteScalar<long>("SELECT '-12'"), db.ExecuteScalar<double>("SELECT '1.5e3'"))));
        Assert.Throws<ApplyFailedException>(() => Run(db => db.ExecuteScalar<long>("SELECT '1e3'")));
        _replica.Level = Protocol.Identity.FeatureLevel.Sixth;
        Assert.Equal(0, Run(db => db.ExecuteScalar<long>("SELECT 'tea'")));
    }

    [Fact]
    public void A_scalar_can_be_an_enum_that_is_stored_as_a_number_or_a_name()
    {
        Assert.Equal(Small.Two, Run(db => db.ExecuteScalar<Small?>("SELECT 2")));
        Assert.Equal(Small.Two, Run(db => db.ExecuteScalar<Small>("SELECT 'two'")));
        Assert.Null(Run(db => db.ExecuteScalar<Small?>("SELECT NULL")));
        Assert.Throws<ApplyFailedException>(() => Run(db => db.ExecuteScalar<Small>("SELECT 'three'")));

        _replica.Level = Protocol.Identity.FeatureLevel.Fifth;
        Assert.Equal("InvalidCastException", Assert.Throws<ApplyFailedException>(() => Run(db => db.ExecuteScalar<Small?>("SELECT 2"))).ExceptionType);
    }

    [Fact]
    public void A_list_that_would_block_the_node_is_rejected_immediately()
    {
        const string Sql = "SELECT count(*) FROM t WHERE id IN @ids";
        Assert.Equal("3", Select(Sql, new { ids = Enumerable.Range(1, 5000) }));
        Assert.Contains("json_each", Assert.Throws<ApplyFailedException>(() => Select(Sql, new { ids = Enumerable.Range(1, 30_000) })).Message);
    }

    private string Select(string sql, params object?[] arguments) => Run(db => string.Join(';', db.Query(sql, AnySql.Format, arguments)));

    private T Run<T>(Func<DatabaseWriter, T> handler)
    {
        T result = default!;
        _handlers.Next = db => result = handler(db);
        _replica.Send(new RunNext());
        return result;
    }

    private record Item(int Id, string Name);

    private sealed record HidingItem() : Item(0, "tea")
    {
        public new long Id { get; } = 1;
    }

    private sealed record RunNext : ICommand<bool>;

    private sealed class Handlers : AnySql
    {
        public Handlers()
            : base("CREATE TABLE t (id INTEGER PRIMARY KEY, v); INSERT INTO t (id) VALUES (1), (2), (3)") =>
            AddCommand<RunNext, bool>((db, _, _) =>
            {
                Next?.Invoke(db);
                return true;
            });

        public Action<DatabaseWriter>? Next { get; set; }
    }
}
