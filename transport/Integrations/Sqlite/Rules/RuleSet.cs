using DEngine.Protocol.Identity;
using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>
/// Lists every difference between the rules of release 0.7.0 and those of feature level 0.8. The rules decide replies and rows, so an entry always runs under
/// those of the level at which it was written.
/// </summary>
/// <param name="IsCurrent">False for the rules of release 0.7.0.</param>
internal readonly record struct RuleSet(bool IsCurrent)
{
    /// <summary>
    /// Records in the database that the current rules apply. A snapshot has no log entry from which to read the feature level, so the first entry under
    /// the current rules runs this statement. The number encodes "DE" and the feature level.
    /// </summary>
    public const string RecordSql = $"PRAGMA application_id = {ApplicationId}";

    private const string ApplicationId = "1145372680";

    /// <summary>
    /// Gets whether SQL runs in the <see cref="SqlRunner"/> instead of the <see cref="LegacySqlRunner"/>. That adds bare and named parameters, lists, 'now',
    /// ANALYZE and the scripts of tools. It rejects an array that C# has expanded into more arguments than the SQL uses.
    /// </summary>
    public bool AcceptsOrdinarySql => IsCurrent;

    /// <summary>Gets whether last_insert_rowid() and changes() work, and start at 0 in each command.</summary>
    public bool HasChangeCounters => IsCurrent;

    /// <summary>Gets whether a migration fails if it adds something that <see cref="SchemaRules"/> finds, instead of the commands that use it.</summary>
    public bool VerifiesSchema => IsCurrent;

    /// <summary>Gets whether a scalar can be a nullable enum, or the name of an enum's member.</summary>
    public bool ConvertsEnums => IsCurrent;

    /// <summary>Gets whether a reply that JSON would change fails the command.</summary>
    public bool VerifiesReplies => IsCurrent;

    /// <summary>Gets whether a migration checks only what it can have changed, instead of every table.</summary>
    public bool ChecksOnlyChanges => IsCurrent;

    /// <summary>Gets whether FTS5 starts each command from its stored state, so that it writes the same bytes on every connection.</summary>
    public bool LoadsFullTextState => IsCurrent;

    /// <summary>Gets whether commands have their own time limit, instead of the much longer one for migrations.</summary>
    public bool LimitsCommandTime => IsCurrent;

    /// <summary>Gets whether snapshots contain the values of stored generated columns, instead of computing them again.</summary>
    public bool SnapshotsStoredColumns => IsCurrent;

    /// <summary>Gets the advice to append to a failed check of a table that the migration may not have changed.</summary>
    public string UpgradeAdvice => IsCurrent ? "" : AfterUpgrade("a migration checks only the tables that it changes");

    /// <summary>Returns a sentence to append to an error that only the old rules cause.</summary>
    public static string AfterUpgrade(string change) => $" After `dengine upgrade`, {change}.";

    /// <summary>Returns the rules for a feature level. A context that a test has created has no level, and gets the current rules.</summary>
    public static RuleSet Of(FeatureLevel level) => new(level >= FeatureLevel.Sixth || level == FeatureLevel.None);

    public static RuleSet RecordedIn(SqliteConnection connection) => new(connection.SelectNumber("PRAGMA application_id") != 0);
}
