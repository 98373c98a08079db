using System.Text;
using System.Text.Json.Serialization;
using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite.Tests;

public sealed partial class CommandTests
{
    private const string Schema = """
        CREATE TABLE kept (id INTEGER PRIMARY KEY);
        CREATE TABLE docs (id INTEGER PRIMARY KEY, body TEXT, n INTEGER CHECK (n >= 0));
        CREATE INDEX by_owner ON docs (body ->> 'owner');
        CREATE TABLE strict (n INTEGER NOT NULL) STRICT;
        CREATE TABLE child (parent REFERENCES kept);
        CREATE TABLE deferred (parent REFERENCES kept DEFERRABLE INITIALLY DEFERRED);
        CREATE TRIGGER guard BEFORE DELETE ON kept BEGIN SELECT RAISE(FAIL, 'kept'); END;
        CREATE VIRTUAL TABLE search USING fts5(text);
        CREATE VIRTUAL TABLE external USING fts5(body, content = docs);
        CREATE VIRTUAL TABLE boxes USING rtree(id, low, high); INSERT INTO boxes VALUES (1, 0, 10), (2, 3, 20);
        """;

    [Theory]
    [InlineData("INSERT INTO docs (body) VALUES ('{}'), ('not json')", 1)]
    [InlineData("INSERT INTO docs (id) VALUES ('text')", 20)]
    [InlineData("SELECT sum(value) FROM json_each('[9223372036854775807, 1]')", 1)]
    [InlineData("INSERT INTO docs (body) VALUES (zeroblob(100000000))", 18)]
    [InlineData("SELECT randomblob(100000000)", 18)]
    [InlineData("INSERT INTO docs (n) VALUES (-1)", 275)]
    [InlineData("INSERT INTO strict VALUES ('text')", 3091)]
    [InlineData("INSERT OR FAIL INTO kept VALUES (3), (1)", 1555)]
    [InlineData("INSERT INTO child VALUES (9) RETURNING 1", 787)]
    [InlineData("INSERT INTO deferred VALUES (9)", 787)]
    [InlineData("DELETE FROM kept", 1811)]
    [InlineData("SELECT * FROM search('\"unbalanced')", 1)]
    [InlineData("INSERT INTO external (external, rowid, body) VALUES ('delete', 7, 'never indexed')", 267)]
    [InlineData("DELETE FROM boxes WHERE id = (SELECT id FROM boxes WHERE low <= 5)", 518)]
    [InlineData("SELECT * FROM missing", 1)]
    public void An_SQL_error_rolls_back_all_of_its_command_and_no_other_command(string sql, int code)
    {
        using var replica = new Replica(Schema);
        replica.Run("INSERT INTO kept VALUES (1)");
        Assert.Equal(code, replica.Reject($"INSERT INTO kept VALUES (2); {sql}").SqliteExtendedErrorCode);
        replica.Run("INSERT INTO kept VALUES (4)");
        replica.Publish();
        Assert.Equal("1;4", replica.Run("SELECT id FROM kept"));
    }

    [Theory]
    [InlineData("SELECT rowid FROM titles('tea') ORDER BY rank")]
    [InlineData("SELECT bm25(titles) FROM titles('tea')")]
    [InlineData("SELECT title FROM titles('tea')")]
    [InlineData("INSERT INTO titles (titles, rank) VALUES ('integrity-check', 1)")]
    public void An_outdated_FTS5_index_fails_only_the_command_that_uses_it(string sql)
    {
        using var replica = new Replica("CREATE TABLE books (title); CREATE VIRTUAL TABLE titles USING fts5(title, content = books)");
        replica.Run("INSERT INTO titles (rowid, title) VALUES (1, 'green tea'); INSERT INTO titles (titles, rowid, title) VALUES ('delete', 2, 'unknown')");
        Assert.Equal(267, replica.Reject($"INSERT INTO books (rowid, title) VALUES (3, 'rolled back'); {sql}").SqliteExtendedErrorCode);
        replica.Run("INSERT INTO books VALUES ('tea'); INSERT INTO titles (titles) VALUES ('rebuild')");
        replica.Publish();
        Assert.Equal("tea", replica.Run("SELECT title FROM titles('tea OR back') ORDER BY rank"));
    }

    [Fact]
    public void A_command_that_uses_an_outdated_FTS5_index_does_not_scan_the_database()
    {
        var database = new AnySql(Schema);
        using var replica = new Replica(database);
        replica.Run("INSERT INTO external (rowid, body) VALUES (7, 'tea')");
        replica.Publish();

        // Only a scan of the file would find this page, which belongs to no table.
        using (SqliteConnection file = Connections.Open(database.Files.Current.Directory.DatabasePath, SqliteOpenMode.ReadWrite))
            file.Run("CREATE TABLE lost (a); PRAGMA writable_schema = ON; DELETE FROM sqlite_schema WHERE name = 'lost'");
        Assert.Equal(267, replica.Reject("SELECT body FROM external('tea')").SqliteExtendedErrorCode);
    }

    [Fact]
    public void A_deferred_foreign_key_may_be_violated_until_the_command_ends()
    {
        using var replica = new Replica(Schema);
        replica.Run("INSERT INTO deferred VALUES (9); INSERT INTO kept VALUES (9)");
        replica.Publish();
        Assert.Equal("9", replica.Run("SELECT parent FROM deferred"));
    }

    [Fact]
    public void A_reply_has_the_error_code_and_not_the_message()
    {
        using var replica = new Replica(Schema);
        byte[] command = new AnySql(Schema).Commands.Write(new Sql("INSERT INTO docs (n) VALUES (-1)"));
        Assert.Equal("!S 1 275", Encoding.UTF8.GetString(replica.Apply(command)));
    }

    [Fact]
    public void A_handler_that_throws_swallows_an_SQL_error_or_returns_an_oversized_reply_changes_nothing()
    {
        using var replica = new Replica(new Handlers());
        Assert.Equal("FormatException", Assert.Throws<ApplyFailedException>(() => replica.Send(new Misbehave("throw"))).ExceptionType);
        Assert.Equal("EndOfStreamException", Assert.Throws<ApplyFailedException>(() => replica.Send(new Misbehave("parse"))).ExceptionType);
        Assert.True(Assert.Throws<SqlCommandException>(() => replica.Send(new Misbehave("swallow"))).IsConstraintViolation);
        Assert.Contains("32 KiB", Assert.Throws<ApplyFailedException>(() => replica.Send(new Misbehave("reply"))).Message, StringComparison.Ordinal);
        Assert.Equal("0", replica.Run("SELECT count(*) FROM kept"));
    }

    [Fact]
    public void A_failure_of_this_node_halts_the_replica_instead_of_becoming_a_reply()
    {
        using var replica = new Replica(new Handlers());
        Assert.Throws<InsufficientMemoryException>(() => replica.Send(new Misbehave("memory")));
    }

    [Fact]
    public void Execute_counts_only_the_rows_of_its_own_statements()
    {
        using var replica = new Replica(new Handlers());
        Assert.Equal(2, replica.Send(new Count("INSERT INTO kept VALUES (1), (2)")));
        Assert.Equal(0, replica.Send(new Count("SELECT * FROM kept")));
        Assert.Equal(1, replica.Send(new Count("INSERT INTO kept VALUES (3) RETURNING id")));
        Assert.Equal(0, replica.Send(new Count("UPDATE kept SET id = 9 WHERE id = 8")));
    }

    [Fact]
    public void The_count_of_Execute_in_a_migration_does_not_depend_on_earlier_commands()
    {
        using var replica = new Replica(new Handlers());
        replica.Run("INSERT INTO kept VALUES (1), (2)");
        replica.Raise();
        Assert.Equal("0;1", replica.Run("SELECT n FROM counts ORDER BY n"));
    }

    [Theory]
    [InlineData("'rank', 'bm25(10.0, 0.1)'")]
    [InlineData("'secure-delete', 1")]
    public void An_FTS5_option_of_a_rejected_command_has_no_effect(string option)
    {
        const string Search = "CREATE VIRTUAL TABLE s USING fts5(a, b); INSERT INTO s VALUES ('x', 'tea tea'), ('tea', 'y z'), ('q', ''), ('q', ''), ('q', '')";
        const string Probe = "SELECT rowid FROM s('tea') ORDER BY rank; DELETE FROM s WHERE rowid = 1";
        using Replica running = new(Search), restarted = new(Search);
        running.Run("SELECT 1");
        running.Publish();
        running.Reject($"INSERT INTO s (s, rank) VALUES ({option}); SELECT json('not json')");
        restarted.RestoreFrom(running);
        Assert.Equal(restarted.Run(Probe), running.Run(Probe));
        Assert.Equal(restarted.Digest(), running.Digest());
    }

    [Fact]
    public void A_type_whose_fields_the_JSON_options_would_skip_cannot_be_registered() =>
        Assert.Contains("IncludeFields", Assert.Throws<NotSupportedException>(() => new TupleHandlers()).Message, StringComparison.Ordinal);

    [Fact]
    public void Two_commands_whose_names_differ_only_in_case_have_their_own_handlers()
    {
        using var replica = new Replica(new Handlers());
        Assert.Equal(1, replica.Send(new Count("INSERT INTO kept VALUES (1)")));
        Assert.Equal(-1, replica.Send(new LowercaseCount()));
    }

    [Fact]
    public void Older_code_runs_a_command_that_does_not_use_a_new_property_and_halts_on_one_that_does()
    {
        using var old = new Replica(new Handlers());
        CommandTable newer = new NewerHandlers().Commands;
        Assert.Null(Reply.ReadRejection(old.Apply(newer.Write(new NewerCount("SELECT 1")))));
        Assert.Equal(0, newer.VersionOf(newer.Write(new NewerCount("SELECT 1"))));
        Assert.Equal(2, newer.VersionOf(newer.Write(new NewerCount("SELECT 1", Now: DateTime.UnixEpoch))));
        Assert.False(old.Machine.CanApply(newer.Write(new NewerCount("SELECT 1", 5))));
        Assert.ThrowsAny<Exception>(() => old.Apply(newer.Write(new NewerCount("SELECT 1", 5))));
    }

    [Theory]
    [InlineData("SELECT @title", "new { title }")]
    [InlineData("SELECT ?", "?1, ?2")]
    [InlineData("SELECT 1; SELECT ?1", "?1, ?2")]
    public void The_error_for_a_parameter_without_a_value_shows_the_syntax(string sql, string syntax)
    {
        using var replica = new Replica(Schema);
        ApplyFailedException error = Assert.Throws<ApplyFailedException>(() => replica.Run(sql));
        Assert.Equal(nameof(InvalidOperationException), error.ExceptionType);
        Assert.Contains(syntax, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_command_that_nodes_would_read_differently_is_rejected_before_it_is_sent()
    {
        CommandTable commands = new NewerHandlers().Commands;
        Assert.Throws<InvalidRequestException>(() => commands.Write(new NewerCount("", Now: DateTime.Now)));
        Assert.Throws<InvalidRequestException>(() => commands.Write(new NewerCount(null!)));
        Assert.Throws<InvalidRequestException>(() => commands.Write(new Sql("not registered")));
    }

    private sealed record Misbehave(string How) : ICommand<string>;

    private sealed record Count(string Text) : ICommand<int>;

    [MessageName("count")]
    private sealed record LowercaseCount : ICommand<int>;

    [MessageName("Count")]
    private sealed record NewerCount(string Text, int Limit = 3, DateTime? Now = null) : ICommand<int>;

    private sealed class Handlers : AnySql
    {
        public Handlers()
            : base(Schema)
        {
            AddMigration(2, (db, _) => db.Execute("INSERT INTO counts VALUES (?1)", db.Execute("CREATE TABLE counts (n); INSERT INTO counts VALUES (0)")));
            AddCommand<Count, int>((db, count, context) => db.Execute(count.Text));
            AddCommand<LowercaseCount, int>((db, count, context) => -1);
            AddCommand<Misbehave, string>((db, command, context) =>
            {
                db.Execute("INSERT INTO kept VALUES (1)");
                return command.How switch
                {
                    "throw" => throw new FormatException(),
                    "parse" => throw new EndOfStreamException(),
                    "memory" => throw new InsufficientMemoryException(),
                    "swallow" => Assert.Throws<SqliteException>(() => db.Execute("INSERT INTO kept VALUES (1)")).Message,
                    _ => new string('x', 40_000),
                };
            });
        }
    }

    /// <summary>Uses source-generated JSON, as a trimmed application does.</summary>
    private sealed class NewerHandlers : ReplicatedDatabase
    {
        public NewerHandlers()
            : base(GeneratedJson.Default.Options) => AddCommand<NewerCount, int>((db, count, context) => 0).RequiresVersion(2, count => count.Now is not null);
    }

    private sealed record GetPairs : ICommand<List<(int, int)>>;

    private sealed class TupleHandlers : ReplicatedDatabase
    {
        public TupleHandlers()
            : base(GeneratedJson.Default.Options) => AddCommand<GetPairs, List<(int, int)>>((db, command, context) => [(1, 2)]);
    }

    [JsonSerializable(typeof(GetPairs))]
    [JsonSerializable(typeof(List<(int, int)>))]
    [JsonSerializable(typeof(NewerCount))]
    private sealed partial class GeneratedJson : JsonSerializerContext;
}
