using DEngine.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;

namespace DEngine.EntityFrameworkCore;

/// <summary>The statement that inserts, updates or deletes one row of a save.</summary>
internal sealed class RowChange
{
    /// <summary>The columns that receive a key that an earlier step generates, by the names of their parameters, or null if there are none.</summary>
    private readonly Dictionary<string, (IColumnModification Column, ReturnedValue Value)>? _references;
    private readonly RowSql _sql;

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
            (_references ??= new(StringComparer.Ordinal))["@" + column.ParameterName] = (column, key);
        }

        _sql = RowShape.SqlOf(source, generator);
        Action = _sql.Action;
    }

    public IReadOnlyModificationCommand Source { get; }

    /// <summary>Gets the SQL, without its last semicolon.</summary>
    public string Sql => _sql.Text;

    /// <summary>Gets or sets the action. It becomes <see cref="StatementAction.Run"/> if the application has chosen to ignore a conflict on the row.</summary>
    public StatementAction Action { get; set; }

    /// <summary>Gets the columns whose values the database generates, in the order in which the statement returns them.</summary>
    public IEnumerable<IColumnModification> ReturnedColumns =>
        Action == StatementAction.Return ? Source.ColumnModifications.Where(static column => column.IsRead) : [];

    /// <summary>Gets the columns that receive a key that an earlier step generates.</summary>
    public IEnumerable<(IColumnModification Column, ReturnedValue Value)> References => _references?.Values.AsEnumerable() ?? [];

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
    /// <param name="list">The save's steps.</param>
    /// <param name="changedSql">The SQL as an interceptor has changed it, or null if none has.</param>
    /// <param name="findValue">Returns the value of a parameter.</param>
    /// <exception cref="InvalidOperationException">SQLite cannot store one of the values, such as NaN.</exception>
    public void AddTo(StatementListBuilder list, string? changedSql, Func<string, object?> findValue) => list.Add(
        Action, changedSql is null ? _sql.Numbered : NumberedSql.From(changedSql),
        _references is null ? findValue : name => _references.GetValueOrDefault(name).Value ?? findValue(name),
        ReturnedColumns.Select(object (column) => (Source.TableName, column.ColumnName)));
}
