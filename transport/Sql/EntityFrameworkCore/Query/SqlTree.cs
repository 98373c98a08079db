using System.Linq.Expressions;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;

namespace DEngine.EntityFrameworkCore;

/// <summary>Reads and builds the parts of EF Core's SQL expressions.</summary>
internal static class SqlTree
{
    extension(TableExpressionBase table)
    {
        /// <summary>Gets the table or subquery of a join, or else the table itself.</summary>
        public TableExpressionBase Source => (table as JoinExpressionBase)?.Table ?? table;

        /// <summary>Returns whether the model has an index that finds the rows with a value in a column.</summary>
        public bool IsIndexedBy(string column) =>
            Resolve(table, column) is { } stored && IndexesOf(stored.Table).Any(index => index.Columns[0] == stored);

        /// <summary>Returns whether a column is indexed and part of a foreign key, so that a value in it usually selects few rows.</summary>
        public bool IsReference(string column) => table.IsIndexedBy(column)
            && Resolve(table, column) is { } stored && stored.Table.ForeignKeyConstraints.Any(key => key.Columns.Contains(stored));

        /// <summary>Returns whether at most one row has any given values in some columns.</summary>
        public bool IsUniqueBy(IEnumerable<string> columns) =>
            columns.Select(column => Resolve(table, column)).OfType<IColumn>().ToArray() is [var first, ..] stored
            && IndexesOf(first.Table).Any(index => index.IsUnique && index.Columns.All(stored.Contains));

        /// <summary>Returns the names of its columns whose values some conditions list.</summary>
        public string[] GivenColumns(IEnumerable<SqlExpression> conditions) =>
        [
            .. conditions.Select(GivenColumnOf).OfType<ColumnExpression>()
                .Where(column => column.TableAlias == table.Alias).Select(static column => column.Name),
        ];

        /// <summary>Returns whether conditions select its rows by a key or a foreign key. Other indexed columns can have very few distinct values.</summary>
        public bool IsSelectedBy(IEnumerable<SqlExpression> conditions) =>
            table.GivenColumns(conditions) is var given && (table.IsUniqueBy(given) || Array.Exists(given, table.IsReference));
    }

    extension(SelectExpression select)
    {
        /// <summary>Gets whether it only joins, filters and sorts, so that each of its rows comes from one combination of its tables' rows.</summary>
        public bool KeepsRows => select is { IsDistinct: false, GroupBy: [], Having: null };

        public SqlExpression Projected(string alias) => select.Projection.First(projection => projection.Alias == alias).Expression;

        public SelectExpression With(IReadOnlyList<TableExpressionBase> tables, SqlExpression? predicate) =>
            select.Update(tables, predicate, select.GroupBy, select.Having, select.Projection, select.Orderings, select.Offset, select.Limit);

        public SelectExpression WithTable(int position, TableExpressionBase table) =>
            select.With([.. select.Tables.Select((other, i) => i == position ? table : other)], select.Predicate);
    }

    /// <summary>Returns the parts of a condition, all of which must hold.</summary>
    public static IEnumerable<SqlExpression> Split(SqlExpression? condition) => condition switch
    {
        null => [],
        SqlBinaryExpression { OperatorType: ExpressionType.AndAlso } both => Split(both.Left).Concat(Split(both.Right)),
        _ => [condition],
    };

    /// <returns>Null if there are no conditions.</returns>
    public static SqlExpression? Combine(IEnumerable<SqlExpression> conditions) => conditions.Aggregate(
        (SqlExpression?)null,
        static (left, right) => left is null ? right : new SqlBinaryExpression(ExpressionType.AndAlso, left, right, typeof(bool), left.TypeMapping));

    /// <summary>Returns the two columns of an equality, or null if the condition is something else.</summary>
    public static (ColumnExpression Left, ColumnExpression Right)? MatchEquality(SqlExpression condition) =>
        condition is SqlBinaryExpression { OperatorType: ExpressionType.Equal, Left: ColumnExpression left, Right: ColumnExpression right }
            ? (left, right)
            : null;

    private static ColumnExpression? GivenColumnOf(SqlExpression condition) => condition switch
    {
        SqlBinaryExpression { OperatorType: ExpressionType.Equal, Left: ColumnExpression column, Right: SqlParameterExpression or SqlConstantExpression } =>
            column,
        InExpression { Item: ColumnExpression column, Values: not null } => column,
        _ => null,
    };

    /// <summary>Returns the model's column behind a column of a table, or of a subquery that only filters one.</summary>
    private static IColumn? Resolve(TableExpressionBase source, string column) => source switch
    {
        TableExpression { Table: ITable table } => table.FindColumn(column),
        SelectExpression { Tables: [var only], KeepsRows: true, Offset: null, Limit: null } filtered
            when filtered.Projection.All(static projection => projection.Expression is ColumnExpression) =>
            Resolve(only, ((ColumnExpression)filtered.Projected(column)).Name),
        _ => null,
    };

    private static IEnumerable<(IReadOnlyList<IColumn> Columns, bool IsUnique)> IndexesOf(ITable table) =>
        table.UniqueConstraints.Select(static key => (key.Columns, true))
            .Concat(table.Indexes.Where(static index => index.Filter is null).Select(static index => (index.Columns, index.IsUnique)));
}
