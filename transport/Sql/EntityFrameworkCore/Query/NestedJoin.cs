using System.Linq.Expressions;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;
using static DEngine.EntityFrameworkCore.SqlTree;

namespace DEngine.EntityFrameworkCore;

/// <summary>The tables of a subquery on the right side of a left join, and their conversion to left joins of the outer query that give the same rows.</summary>
/// <remarks>
/// Each table must be joined by an equality with a column of an earlier one, so that all of them are null if the first has no matching row. An inner join
/// also removes the rows of its parent that have no partner, so it adds an EXISTS to the parent's condition.
/// </remarks>
internal sealed class NestedJoin
{
    private readonly SelectExpression _subquery;
    private readonly List<string?> _aliases;

    /// <summary>The conditions of each table's join, all of which must hold.</summary>
    private readonly List<SqlExpression>[] _conditions;

    private NestedJoin(SelectExpression subquery, SqlExpression outerCondition)
    {
        (_subquery, _aliases) = (subquery, [.. subquery.Tables.Select(static table => table.Source.Alias)]);
        _conditions = [.. subquery.Tables.Select(table => Split((table as PredicateJoinExpressionBase)?.JoinPredicate ?? outerCondition).ToList())];
    }

    /// <param name="subquery">A query that only joins and filters.</param>
    /// <param name="outerCondition">The condition of its join, in terms of its tables' columns.</param>
    /// <returns>Null if the joins might give other rows, or be slower.</returns>
    public static IEnumerable<LeftJoinExpression>? TryFlatten(SelectExpression subquery, SqlExpression outerCondition)
    {
        var nested = new NestedJoin(subquery, outerCondition);
        return nested.IsChained() && nested.TryMoveFilter() && nested.TryMoveInnerJoins()
            ? subquery.Tables.Select((table, i) => new LeftJoinExpression(table.Source, Combine(nested._conditions[i])!))
            : null;
    }

    private bool IsChained() => _subquery.Tables.All(static table => table.Source is not TableValuedFunctionExpression)
        && TablesIn(_conditions[0]).All(static table => table == 0)
        && _subquery.Tables.Index().Skip(1).All(join => join.Item is InnerJoinExpression or LeftJoinExpression && JoinColumnsOf(join.Index).Any());

    /// <summary>Moves each part of the WHERE clause to the join of its last table. That is the same only if all its tables must have a row.</summary>
    private bool TryMoveFilter()
    {
        foreach (SqlExpression condition in Split(_subquery.Predicate))
        {
            int[] tables = TablesIn([condition]);
            if (!Array.TrueForAll(tables, IsRequired) || SqlUsage.Of([condition]).IsVolatile) return false;
            _conditions[tables.DefaultIfEmpty().Max()].Add(condition);
        }

        return true;
    }

    /// <summary>Begins with the last table, so that a parent's EXISTS contains those of its children.</summary>
    private bool TryMoveInnerJoins()
    {
        for (int i = _conditions.Length - 1; i > 0; i--)
        {
            if (!IsRequired(i)) continue;

            // SQLite builds no temporary index for a subquery that runs once for each row.
            TableExpressionBase table = _subquery.Tables[i].Source;
            if (TablesIn(_conditions[i]).Except([i]).ToArray() is not [int parent] || !IsRequired(parent)
                || !JoinColumnsOf(i).Any(table.IsIndexedBy) || SqlUsage.Of([table, .. _conditions[i]]).IsVolatile) return false;

            // Inside the EXISTS, the table's alias hides that of the join.
            SelectExpression partners = _subquery.Update([table], Combine(_conditions[i]), [], null, [], [], null, null).WithAlias(null!);
            _conditions[parent].Add(new ExistsExpression(partners, _conditions[i][0].TypeMapping));
        }

        return true;
    }

    private bool IsRequired(int table) => _subquery.Tables[table] is not LeftJoinExpression;

    /// <summary>Returns the columns of a table that must equal a column of an earlier table.</summary>
    private IEnumerable<string> JoinColumnsOf(int table) =>
        from condition in _conditions[table].OfType<SqlBinaryExpression>()
        where condition is { OperatorType: ExpressionType.Equal, Left: ColumnExpression, Right: ColumnExpression }
        let columns = new[] { (ColumnExpression)condition.Left, (ColumnExpression)condition.Right }
        where columns.Any(column => _aliases.Take(table).Contains(column.TableAlias))
        from own in columns
        where own.TableAlias == _aliases[table]
        select own.Name;

    private int[] TablesIn(IEnumerable<SqlExpression> conditions) =>
        [.. SqlUsage.Of(conditions).Aliases.Select(alias => _aliases.IndexOf(alias)).Where(static table => table >= 0)];
}
