using System.Text;
using DEngine.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;

namespace DEngine.EntityFrameworkCore;

/// <summary>The statement that inserts, updates or deletes one row of a save.</summary>
internal sealed class RowChange
{
    /// <summary>The columns that receive a key that an earlier step generates, by the names of their parameters.</summary>
    private readonly Dictionary<string, (IColumnModification Column, ReturnedValue Value)> _references = new(StringComparer.Ordinal);

    /// <param name="source">EF Core's description of the change.</param>
    /// <param name="generator">The provider's SQL generator.</param>
    /// <param name="keys">The keys that the earlier steps generate.</param>
    public RowChange(IReadOnlyModificationCommand source, IUpdateSqlGenerator generator, GeneratedKeys keys)
    {
        Source = source;
        foreach (IColumnModification column in source.ColumnModifications)
        {
            if (column is not ({ IsWrite: true } or { IsRead: true, Entry.EntityState: EntityState.Added }) || keys.Find(column) is not { } key) continue;

            // EF Core lets the database generate the key of an entity's second table, or a foreign key with a default, while its value is temporary.
            // Such a column must be written with the key that the earlier step generates.
            (column.IsRead, column.IsWrite) = (false, true);
            _references["@" + column.ParameterName] = (column, key);
        }

        var sql = new StringBuilder();
        ResultSetMapping result = source.EntityState switch
        {
            EntityState.Added => generator.AppendInsertOperation(sql, source, 0, out _),
            EntityState.Modified => generator.AppendUpdateOperation(sql, source, 0, out _),
            _ => generator.AppendDeleteOperation(sql, source, 0, out _),
        };
        Sql = sql.ToString().TrimEnd().TrimEnd(';');
        Action = !result.HasFlag(ResultSetMapping.HasResultRow) ? StatementAction.Run
            : result.HasFlag(ResultSetMapping.ResultSetWithRowsAffectedOnly) ? StatementAction.Check
            : StatementAction.Return;
    }

    public IReadOnlyModificationCommand Source { get; }

    /// <summary>Gets the SQL, without its last semicolon.</summary>
    public string Sql { get; }

    /// <summary>Gets or sets the action. It becomes <see cref="StatementAction.Run"/> if the application has chosen to ignore a conflict on the row.</summary>
    public StatementAction Action { get; set; }

    /// <summary>Gets the columns whose values the database generates, in the order in which the statement returns them.</summary>
    public IEnumerable<IColumnModification> ReturnedColumns =>
        Action == StatementAction.Return ? Source.ColumnModifications.Where(static column => column.IsRead) : [];

    /// <summary>Gets the columns that receive a key that an earlier step generates.</summary>
    public IEnumerable<(IColumnModification Column, ReturnedValue Value)> References => _references.Values;

    public void AddParameters(IRelationalCommandBuilder builder, Dictionary<string, object?> values)
    {
        foreach (IColumnModification column in Source.ColumnModifications)
        {
            if (column.UseCurrentValueParameter) Add(column, column.ParameterName, column.Value);
            if (column.UseOriginalValueParameter) Add(column, column.OriginalParameterName, column.OriginalValue);
        }

        void Add(IColumnModification column, string name, object? value)
        {
            builder.AddParameter(name, "@" + name, column.TypeMapping!, column.IsNullable);
            values.Add(name, value);
        }
    }

    /// <summary>Adds the row's step. All inserts into a table share a series, even if their SQL differs, so that their keys stay consecutive.</summary>
    /// <exception cref="InvalidOperationException">SQLite cannot store one of the values, such as NaN.</exception>
    public void AddTo(StatementListBuilder list, string sql, Func<string, object?> findValue) => list.Add(
        Action, sql, name => _references.GetValueOrDefault(name).Value ?? findValue(name),
        ReturnedColumns.Select(object (column) => (Source.TableName, column.ColumnName)));
}
