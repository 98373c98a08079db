using System.Collections.Concurrent;
using DEngine.Protocol.Identity;

namespace DEngine.Sqlite.Tests;

/// <summary>A statement that SQLite rejects only at the commit is rolled back alone, and the commands that share its transaction are committed.</summary>
public sealed class DeferredKeyTests
{
    private const string Schema = """
        CREATE TABLE folders (code TEXT PRIMARY KEY, parent TEXT REFERENCES folders DEFERRABLE INITIALLY DEFERRED);
        INSERT INTO folders VALUES ('root', 'root'), ('docs', 'root')
        """;

    /// <summary>It leaves SQLite's count of violations below zero.</summary>
    private const string Normalize = "UPDATE folders SET code = lower(code)";

    private const int ForeignKeyViolation = 787;

    [Fact]
    public void An_update_that_plain_SQLite_cannot_commit_is_rejected_and_hides_no_later_violation()
    {
        using var replica = new Replica(Schema);
        replica.Run("INSERT INTO folders VALUES ('before', 'root')");
        Assert.Equal(ForeignKeyViolation, replica.Reject($"INSERT INTO folders VALUES ('lost', 'root'); {Normalize}").SqliteExtendedErrorCode);
        Assert.Equal(ForeignKeyViolation, replica.Reject("INSERT INTO folders VALUES ('orphan', 'none')").SqliteExtendedErrorCode);
        replica.Run($"{Normalize} WHERE code <> lower(code); INSERT INTO folders VALUES ('child', 'after'), ('after', 'root')");
        replica.Publish();
        Assert.Equal("after;before;child;docs;root", replica.Run("SELECT code FROM folders ORDER BY 1"));
    }

    [Fact]
    public void A_deferred_key_is_checked_from_the_migration_that_adds_it()
    {
        using var replica = new Replica("CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT)", Schema);
        replica.Run("INSERT INTO t DEFAULT VALUES");
        Assert.Null(replica.TryMigrate());
        Assert.Equal(ForeignKeyViolation, replica.Reject(Normalize).SqliteExtendedErrorCode);
        replica.Publish();
    }

    [Fact]
    public void A_migration_that_enforces_foreign_keys_is_checked_too()
    {
        using var replica = new Replica(new EnforcingMigration());
        replica.Run("SELECT 1");
        Assert.Contains("deferred foreign key", replica.TryMigrate()!.Message, StringComparison.Ordinal);
        replica.Publish();
    }

    [Fact]
    public async Task An_entry_that_has_halted_the_previous_release_is_rolled_back_and_reported()
    {
        using var replica = new Replica(Schema) { Level = FeatureLevel.Sixth };
        ConcurrentQueue<string> warnings = [];
        replica.Database.Files.Warnings.Subscribe(warnings.Enqueue);
        replica.Run("SELECT 1");
        replica.Reject(Normalize);
        replica.Publish();
        await Waiting.UntilAsync(() => warnings.Any(static warning => warning.Contains("entry 2 was rolled back", StringComparison.Ordinal)));
    }

    private sealed class EnforcingMigration : AnySql
    {
        public EnforcingMigration()
            : base(Schema) => AddMigration(2, static (db, _) =>
            {
                db.EnforceForeignKeys(true);
                db.Execute(Normalize);
                db.EnforceForeignKeys(false);
            });
    }
}
