using DEngine.RemoteSql;

namespace DEngine.Sqlite;

/// <summary>The buffered result of one statement in a transaction.</summary>
/// <param name="Columns">The columns, of which a write without RETURNING has none.</param>
/// <param name="Rows">The rows. Each value is null, a long, a double, a string or a byte array.</param>
/// <param name="Changes">The number of rows that a write has changed, or -1 for a query.</param>
internal sealed record StatementResult(ResultColumn[] Columns, List<object?[]> Rows, int Changes);
