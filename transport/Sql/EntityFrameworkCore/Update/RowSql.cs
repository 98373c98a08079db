using System.Text;
using DEngine.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Update;

namespace DEngine.EntityFrameworkCore;

/// <summary>The SQL for one row of a save.</summary>
/// <param name="Text">The SQL as logs and interceptors see it, without its last semicolon.</param>
/// <param name="Numbered">The same SQL as the log stores it.</param>
/// <param name="Action">What a replica does with its result.</param>
internal readonly record struct RowSql(string Text, NumberedSql Numbered, StatementAction Action)
{
    public static RowSql Generate(IReadOnlyModificationCommand row, IUpdateSqlGenerator generator)
    {
        var sql = new StringBuilder();
        ResultSetMapping result = row.EntityState switch
        {
            EntityState.Added => generator.AppendInsertOperation(sql, row, 0, out _),
            EntityState.Modified => generator.AppendUpdateOperation(sql, row, 0, out _),
            _ => generator.AppendDeleteOperation(sql, row, 0, out _),
        };
        string text = sql.ToString().TrimEnd().TrimEnd(';');
        StatementAction action = !result.HasFlag(ResultSetMapping.HasResultRow) ? StatementAction.Run
            : result.HasFlag(ResultSetMapping.ResultSetWithRowsAffectedOnly) ? StatementAction.Check
            : StatementAction.Return;
        return new RowSql(text, NumberedSql.From(text), action);
    }
}
