using System.Runtime.CompilerServices;
using DEngine.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Update;

namespace DEngine.EntityFrameworkCore;

/// <summary>
/// The SQL that all rows have in common if they change the same columns of a table in the same way. It is generated and tokenized only once. Thread-safe.
/// </summary>
internal sealed class RowShape
{
    /// <summary>Updates can change any subset of a table's columns, and each row is compared with all shapes of its table.</summary>
    private const int MaxPerTable = 32;

    private static readonly ConditionalWeakTable<ITable, StrongBox<RowShape[]>> Shapes = [];

    private readonly EntityState _state;
    private readonly ColumnUse[] _columns;
    private readonly string _numberedSql;

    /// <summary>The text before each parameter, and after the last.</summary>
    private readonly string[] _texts;
    private readonly (int Column, bool IsOriginal)[] _parameters;

    private RowShape(IReadOnlyModificationCommand row, RowSql sql, string[] texts, (int, bool)[] parameters) =>
        (_state, _columns, _numberedSql, Action, _texts, _parameters) =
            (row.EntityState, [.. row.ColumnModifications.Select(ColumnUse.Of)], sql.Numbered.Sql, sql.Action, texts, parameters);

    private StatementAction Action { get; }

    public static RowSql SqlOf(IReadOnlyModificationCommand row, IUpdateSqlGenerator generator)
    {
        // The SQL of the application's own generator, and that for a part of a JSON column, can depend on the values.
        if (row.Table is null || generator.GetType().Assembly != typeof(SqliteDbContextOptionsBuilderExtensions).Assembly
            || row.ColumnModifications.Any(static column => column.JsonPath is not null || !column.UseParameter))
            return RowSql.Generate(row, generator);

        StrongBox<RowShape[]> known = Shapes.GetValue(row.Table, static _ => new([]));
        RowShape[] shapes = known.Value!;
        foreach (RowShape shape in shapes)
        {
            if (shape.Matches(row)) return shape.Apply(row);
        }

        // A concurrent save can overwrite the new shape, which is then only generated again.
        var sql = RowSql.Generate(row, generator);
        if (TryCreate(row, sql) is { } created) Volatile.Write(ref known.Value, [created, .. shapes.Take(MaxPerTable - 1)]);
        return sql;
    }

    private static string NameOf(IColumnModification column, bool isOriginal) => "@" + (isOriginal ? column.OriginalParameterName : column.ParameterName);

    /// <returns>Null unless each parameter belongs to a column, and occurs once.</returns>
    private static RowShape? TryCreate(IReadOnlyModificationCommand row, RowSql sql)
    {
        Dictionary<string, (int, bool)> unused = [];
        foreach ((int position, IColumnModification column) in row.ColumnModifications.Index())
        {
            if (column.UseCurrentValueParameter) unused[NameOf(column, isOriginal: false)] = (position, false);
            if (column.UseOriginalValueParameter) unused[NameOf(column, isOriginal: true)] = (position, true);
        }

        (List<string> texts, List<(int, bool)> parameters, int copied) = ([], [], 0);
        foreach (SqlToken token in SqlTokenizer.Read(sql.Text).Where(static token => token.Kind == TokenKind.Parameter))
        {
            if (!unused.Remove(token.Value, out (int, bool) parameter)) return null;
            texts.Add(sql.Text[copied..token.Start]);
            parameters.Add(parameter);
            copied = token.End;
        }

        return new RowShape(row, sql, [.. texts, sql.Text[copied..]], [.. parameters]);
    }

    private bool Matches(IReadOnlyModificationCommand row)
    {
        IReadOnlyList<IColumnModification> columns = row.ColumnModifications;
        if (row.EntityState != _state || columns.Count != _columns.Length) return false;
        for (int i = 0; i < _columns.Length; i++)
        {
            if (ColumnUse.Of(columns[i]) != _columns[i]) return false;
        }

        return true;
    }

    private RowSql Apply(IReadOnlyModificationCommand row)
    {
        List<string> names = new(_parameters.Length);
        var text = new DefaultInterpolatedStringHandler(_numberedSql.Length, _parameters.Length);
        for (int i = 0; i < _parameters.Length; i++)
        {
            names.Add(NameOf(row.ColumnModifications[_parameters[i].Column], _parameters[i].IsOriginal));
            text.AppendLiteral(_texts[i]);
            text.AppendLiteral(names[i]);
        }

        text.AppendLiteral(_texts[^1]);
        return new RowSql(text.ToStringAndClear(), new NumberedSql(_numberedSql, names), Action);
    }

    /// <summary>Everything about a column that the SQL depends on. A condition whose original value is null becomes IS NULL.</summary>
    private readonly record struct ColumnUse(string Name, bool IsRead, bool IsWrite, bool IsKey, bool IsCondition, bool HasNullCondition)
    {
        public static ColumnUse Of(IColumnModification column) => new(
            column.ColumnName, column.IsRead, column.IsWrite, column.IsKey, column.IsCondition, column.IsCondition && column.OriginalValue is null);
    }
}
