namespace DEngine.Sqlite;

/// <param name="Name">The name of the column in the result.</param>
/// <param name="DeclaredType">The type in the table's definition, or null for an expression.</param>
internal sealed record ResultColumn(string Name, string? DeclaredType);

/// <summary>The buffered result of one statement in a transaction.</summary>
/// <param name="Columns">The columns, of which a write without RETURNING has none.</param>
/// <param name="Rows">The rows. Each value is null, a long, a double, a string or a byte array.</param>
/// <param name="Changes">The number of rows that a write has changed, or -1 for a query.</param>
internal sealed record StatementResult(ResultColumn[] Columns, List<object?[]> Rows, int Changes);
