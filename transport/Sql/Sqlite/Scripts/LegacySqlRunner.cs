using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// Runs the SQL of entries below feature level 0.8 exactly as release 0.7.0 does. What it accepts, and the type or code of each error, must never change.
/// </summary>
internal sealed class LegacySqlRunner(SqliteConnection connection, OwnStatements own, WriteRules rules) : ISqlRunner
{
    private readonly StatementCache<SqliteCommand> _statements = new(StatementMemory.Of);

    public int Run(string sql, object?[] arguments, RowHandler? rows, SqlScope scope)
    {
        if (scope == SqlScope.Command) return RunUnderRules(sql, arguments, rows, scope);
        int changes = 0;
        foreach (string statement in FrozenSqlPatterns.SplitStatements(sql))
        {
            changes += RunUnderRules(FrozenSqlPatterns.QuoteAmbiguousName(statement), arguments, rows, scope);
            RowidLimit.VerifyCounters(own);
            if (rules.TakeNeedForTriggers()) RowidLimit.AddTriggers(connection);
        }

        return changes;
    }

    public void ClearCache() => _statements.Clear();

    private static int ReadAll(SqliteCommand command, object?[] arguments, RowHandler? rows)
    {
        for (int i = 0; i < arguments.Length; i++) command.Parameters.AddWithValue($"?{i + 1}", arguments[i] ?? DBNull.Value);
        int changesBefore = raw.sqlite3_total_changes(command.Connection!.Handle);
        using SqliteDataReader reader = command.ExecuteReader();

        // Read every row, because SQLite reports a foreign key violation only at the end of the statement.
        do
        {
            while (reader.Read()) rows?.Read(reader);
        }
        while (reader.NextResult());
        command.Parameters.Clear();

        // After a schema change, SQLite reports the count of an earlier statement, which a restarted node has not run.
        return raw.sqlite3_total_changes(command.Connection.Handle) == changesBefore ? 0 : Math.Max(reader.RecordsAffected, 0);
    }

    private int RunUnderRules(string sql, object?[] arguments, RowHandler? rows, SqlScope scope)
    {
        rules.Enter(scope);
        SqliteCommand? command = _statements.Take(sql);
        try
        {
            if (command is null) FrozenSqlPatterns.VerifyLegacy(sql);
            int changes = ReadAll(command ??= new SqliteCommand(sql, connection), arguments, rows);
            if (rules.Violation is not null) throw WriteRules.Reject(rules.Violation);
            _statements.Return(sql, command);
            return changes;
        }
        catch (Exception failure)
        {
            command?.Dispose();
            if (failure is SqliteException error && rules.Translate(error) is { } translated) throw translated;
            if (failure is SqliteException { SqliteErrorCode: raw.SQLITE_ERROR } && failure.Message.Contains("near \"@", StringComparison.Ordinal))
                throw new SqliteException(failure.Message + RuleSet.AfterUpgrade("IN @ids works"), raw.SQLITE_ERROR, raw.SQLITE_ERROR);

            // Microsoft.Data.Sqlite has no exception type for a missing parameter, and its message does not say which syntax works here.
            if (failure is InvalidOperationException && failure.Message.StartsWith("Must add values", StringComparison.Ordinal))
                throw new InvalidOperationException(
                    "A parameter in the SQL has no value. Write parameters as ?1, ?2 and so on without skipping a number, and pass one argument for each."
                    + RuleSet.AfterUpgrade("?, @name and skipped numbers work too"), failure);
            if (failure is InvalidOperationException && failure.Message.StartsWith("No mapping exists", StringComparison.Ordinal))
                throw new InvalidOperationException(
                    $"{failure.Message} For a list, write IN (SELECT value FROM json_each(?1)), and pass the list as JSON text."
                    + RuleSet.AfterUpgrade("IN @ids and named values work too"), failure);
            throw;
        }
        finally
        {
            rules.Enter(SqlScope.Package);
        }
    }
}
