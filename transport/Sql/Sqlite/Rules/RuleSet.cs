using DEngine.Protocol.Identity;
using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>
/// Lists every difference between the rules for SQL at different feature levels. The rules decide replies and rows, so an entry always runs under those of
/// the level at which it was written.
/// </summary>
/// <param name="Level">The feature level. Below 0.8, the rules are those of release 0.7.0.</param>
internal readonly record struct RuleSet(FeatureLevel Level)
{
    /// <summary>
    /// Records in the database that the rules of feature level 0.8 apply. A snapshot has no log entry from which to read the level, so the first entry
    /// under those rules runs this statement. The number encodes "DE" and the feature level.
    /// </summary>
    public const string RecordSql = $"PRAGMA application_id = {ApplicationId}";

    private const string ApplicationId = "1145372680";

    /// <summary>
    /// Gets whether SQL runs in the <see cref="SqlRunner"/> instead of the <see cref="LegacySqlRunner"/>. That adds bare and named parameters, lists, 'now',
    /// ANALYZE and the scripts of tools. It rejects an array that C# has expanded into more arguments than the SQL uses.
    /// </summary>
    public bool AcceptsOrdinarySql => IsFromSixthLevel;

    /// <summary>Gets whether last_insert_rowid() and changes() work, and start at 0 in each command.</summary>
    public bool HasChangeCounters => IsFromSixthLevel;

    /// <summary>Gets whether a migration fails if it adds something that <see cref="SchemaRules"/> finds, instead of the commands that use it.</summary>
    public bool VerifiesSchema => IsFromSixthLevel;

    /// <summary>Gets whether a scalar can be a nullable enum, or the name of an enum's member.</summary>
    public bool ConvertsEnums => IsFromSixthLevel;

    /// <summary>Gets whether a reply that JSON would change fails the command.</summary>
    public bool VerifiesReplies => IsFromSixthLevel;

    /// <summary>Gets whether a migration checks only what it can have changed, instead of every table.</summary>
    public bool ChecksOnlyChanges => IsFromSixthLevel;

    /// <summary>Gets whether FTS5 starts each command from its stored state, so that it writes the same bytes on every connection.</summary>
    public bool LoadsFullTextState => IsFromSixthLevel;

    /// <summary>
    /// Gets whether a command outside the database's thread has its own <see cref="TimeLimit"/>, instead of the much longer one for migrations. At any other
    /// level, a cluster may have taken longer to apply it.
    /// </summary>
    public bool LimitsCommandTime => Level == FeatureLevel.Sixth;

    /// <summary>Gets whether snapshots contain the values of stored generated columns, instead of computing them again.</summary>
    public bool SnapshotsStoredColumns => IsFromSixthLevel;

    /// <summary>Gets whether a migration fails if it adds one of the <see cref="JsonIndexes"/>.</summary>
    public bool RejectsJsonIndexes => Level >= FeatureLevel.Seventh;

    /// <summary>Gets whether a scalar that is not a number fails the command if a number is expected, instead of becoming 0.</summary>
    public bool VerifiesNumbers => Level >= FeatureLevel.Seventh;

    /// <summary>Gets whether "rollback" can be a name without quotes, instead of being rejected wherever it occurs.</summary>
    public bool AcceptsRollbackAsName => Level >= FeatureLevel.Seventh;

    /// <summary>
    /// Gets whether a migration fills an empty table without its <see cref="RowidLimit"/> trigger. That can change the order in which SQLite evaluates
    /// expressions, and which of two errors it reports.
    /// </summary>
    public bool CopiesWithoutTrigger => Level >= FeatureLevel.Seventh;

    /// <summary>
    /// Gets whether the caller may have received a successful reply to a command that fails with <see cref="DeferredKeys.NegativeCountException"/>. The command
    /// is rolled back at every level, because release 0.8.0 cannot commit it either.
    /// </summary>
    public bool MayHaveAcceptedNegativeCount => Level < FeatureLevel.Seventh;

    /// <summary>Gets the advice to append to a failed check of a table that the migration may not have changed.</summary>
    public string UpgradeAdvice => IsFromSixthLevel ? "" : AfterUpgrade("a migration checks only the tables that it changes");

    private bool IsFromSixthLevel => Level >= FeatureLevel.Sixth;

    /// <summary>Returns a sentence to append to an error that only the old rules cause.</summary>
    public static string AfterUpgrade(string change) => $" After `dengine upgrade`, {change}.";

    /// <summary>Returns the rules for a feature level. A context that a test has created has no level, and gets the current rules.</summary>
    public static RuleSet Of(FeatureLevel level) => new(level == FeatureLevel.None ? FeatureLevel.Newest : level);

    public static RuleSet RecordedIn(SqliteConnection connection) =>
        new(connection.SelectNumber("PRAGMA application_id") != 0 ? FeatureLevel.Sixth : FeatureLevel.Fifth);
}
