using DEngine.Protocol.Identity;
using SQLitePCL;

namespace DEngine.Sqlite.Tests;

public sealed class StatementCacheTests
{
    /// <summary>The limit of the cache, and some space for the package's own statements.</summary>
    private const int LimitBytes = 9 << 20;

    private static readonly string Schema = $"""
        CREATE TABLE notes (body);
        CREATE TABLE audited (body);
        CREATE TRIGGER audit AFTER UPDATE ON audited BEGIN UPDATE notes SET body = '{new string('x', 100_000)}'; END;
        """;

    [Theory]
    [InlineData("UPDATE notes SET body = '{0}{1}'", 30_000, false)]
    [InlineData("UPDATE notes SET body = '{0}{1}'", 200_000, false)]
    [InlineData("UPDATE notes SET body = '{0}{1}'", 200_000, true)]
    [InlineData("UPDATE audited SET body = {0}", 0, false)]
    [InlineData("UPDATE audited SET body = {0}", 0, true)]
    [InlineData("SELECT {0} FROM notes WHERE body = ?1", 100_000, false)]
    [InlineData("SELECT {0} FROM notes WHERE body = ?1", 100_000, true)]
    public void Distinct_statements_use_bounded_memory_whether_their_texts_their_triggers_or_their_values_are_large(string sql, int length, bool hasOldRules)
    {
        using Replica replica = Start(hasOldRules);
        string text = new('x', length);
        for (int i = 0; i < 250; i++)
        {
            var command = new Measured(string.Format(null, sql, i, text), sql.Contains("?1", StringComparison.Ordinal) ? [text] : []);
            Assert.InRange(replica.Send(command), 1, LimitBytes);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_small_statement_stays_prepared_and_a_large_one_does_not(bool hasOldRules)
    {
        using Replica replica = Start(hasOldRules);
        int before = replica.Send(new Measured("SELECT 1", []));
        int after = replica.Send(new Measured("SELECT body FROM notes", []));
        Assert.True(after > before);
        Assert.Equal(after, replica.Send(new Measured($"UPDATE notes SET body = '{new string('x', 200_000)}'", [])));
        Assert.Equal(after, replica.Send(new Measured("SELECT body FROM notes", [])));
    }

    private static Replica Start(bool hasOldRules) => new(new Notes()) { Level = hasOldRules ? FeatureLevel.Fifth : FeatureLevel.Newest };

    /// <summary>Runs SQL. The reply is the number of bytes that SQLite then holds for all statements of the connection.</summary>
    private sealed record Measured(string Text, string[] Values) : ICommand<int>;

    private sealed class Notes : AnySql
    {
        public Notes()
            : base(Schema) => AddCommand<Measured, int>((db, command, context) =>
        {
            db.Query(command.Text, Format, [.. command.Values]);
            sqlite3 handle = db.Query("SELECT 0", row => raw.sqlite3_db_handle(row.Handle))[0];
            raw.sqlite3_db_status(handle, raw.SQLITE_DBSTATUS_STMT_USED, out int bytes, out _, 0);
            return bytes;
        });
    }
}
