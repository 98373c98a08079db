namespace DEngine.Sqlite;

/// <summary>Runs the application's SQL under one <see cref="RuleSet"/>.</summary>
internal interface ISqlRunner
{
    /// <returns>The number of rows that the statements have inserted, updated or deleted.</returns>
    int Run(string sql, object?[] arguments, RowHandler? rows, SqlScope scope);
}
