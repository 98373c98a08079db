using System.Linq.Expressions;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;
using static DEngine.EntityFrameworkCore.SqlTree;

namespace DEngine.EntityFrameworkCore;

/// <summary>
/// Numbers only the children of the parents that a query selects. For the first children of each parent, EF Core joins a subquery with
/// <c>ROW_NUMBER() OVER (PARTITION BY b.parent ...)</c>, for which SQLite would sort all of <c>b</c>. This adds
/// <c>WHERE b.parent IN (SELECT b.parent FROM (the parents) AS a CROSS JOIN b WHERE a.id = b.parent)</c>.
/// </summary>
/// <remarks>
/// The filter removes only whole partitions, and keeps at least those that the join can use, so the row numbers are the same. It repeats the join's own
/// comparison, because the two columns can have different collations.
/// </remarks>
internal static class PartitionFilter
{
    public static SelectExpression Rewrite(SelectExpression query)
    {
        if (!HasOnlyJoinsWithConditions(query)) return query;
        for (int i = 1; i < query.Tables.Count; i++)
        {
            var join = (PredicateJoinExpressionBase)query.Tables[i];
            if (join.Table is not SelectExpression children) continue;
            foreach (SqlExpression condition in Split(join.JoinPredicate))
            {
                if (MatchEquality(condition) is var (key, reference) && key.TableAlias == query.Tables[0].Alias && reference.TableAlias == children.Alias
                    && ParentsOf(query, key, isPage: false, isLimited: false) is { } parents
                    && TryFilter(children, reference.Name, parents, condition) is { } filtered)
                    query = query.WithTable(i, join.Update(children = filtered, join.JoinPredicate));
            }
        }

        return query;
    }

    private static bool HasOnlyJoinsWithConditions(SelectExpression query) =>
        query.Tables.Skip(1).All(static table => table is LeftJoinExpression or InnerJoinExpression);

    /// <summary>Returns a subquery for at least those values of a column of the first table that are in the result, or null if it could be expensive.</summary>
    /// <param name="query">The query.</param>
    /// <param name="key">The column.</param>
    /// <param name="isPage">Whether the query is a subquery whose limit applies to the parents, and not to their joined rows.</param>
    /// <param name="isLimited">Whether an enclosing query has a limit.</param>
    private static SelectExpression? ParentsOf(SelectExpression query, ColumnExpression key, bool isPage, bool isLimited)
    {
        TableExpressionBase parent = query.Tables[0];
        isLimited |= query.Limit is not null;
        if (parent is SelectExpression { KeepsRows: true, Tables: [var first, ..] } page)
        {
            return HasOnlyJoinsWithConditions(page) && page.Projected(key.Name) is ColumnExpression source && source.TableAlias == first.Alias
                ? ParentsOf(page, source, isPage: true, isLimited)
                : null;
        }

        if (parent is not TableExpression { Table: ITable } || !query.KeepsRows) return null;
        SqlExpression[] all = [.. Split(query.Predicate)], conditions = Array.FindAll(all, condition => IsRepeatable([condition]));

        // A second evaluation selects the same page only if the order is total. Without its limit, it could read far more parents than the query does.
        SqlExpression[] order = [.. query.Orderings.Select(static by => by.Expression)];
        bool keepsLimit = isPage && query is { Limit: not null, Tables.Count: 1 } && conditions.Length == all.Length && IsRepeatable(order)
            && parent.IsUniqueBy(order.OfType<ColumnExpression>().Where(static column => !column.IsNullable).Select(static column => column.Name));
        bool isCheap = keepsLimit || parent.IsSelectedBy(conditions) || (!isLimited && conditions.Length == all.Length && conditions.Length > 0);
        return !isCheap ? null : query.Update(
            [parent], Combine(conditions), [], null, [new ProjectionExpression(key, key.Name)],
            keepsLimit ? query.Orderings : [], keepsLimit ? query.Offset : null, keepsLimit ? query.Limit : null).WithAlias(parent.Alias!);

        bool IsRepeatable(IEnumerable<SqlExpression> expressions) =>
            SqlUsage.Of(expressions) is { IsVolatile: false } usage && usage.Aliases.All(alias => alias == parent.Alias);
    }

    /// <summary>Follows a column down to the subquery that numbers the rows, and filters that one.</summary>
    /// <returns>Null unless all of its windows are partitioned by the column.</returns>
    private static SelectExpression? TryFilter(SelectExpression children, string column, SelectExpression parents, SqlExpression joinCondition)
    {
        if (children is not { KeepsRows: true, Offset: null, Limit: null, Tables: [var first, ..] } || !HasOnlyJoinsWithConditions(children)
            || children.Projected(column) is not ColumnExpression source || source.TableAlias != first.Alias) return null;

        RowNumberExpression[] windows = [.. children.Projection.Select(static projection => projection.Expression).OfType<RowNumberExpression>()];
        if (windows.Length == 0)
        {
            return first is SelectExpression inner && TryFilter(inner, source.Name, parents, joinCondition) is { } filtered
                ? children.WithTable(0, filtered)
                : null;
        }

        if (first is not TableExpression { Table: ITable } || !Array.TrueForAll(windows, window => window.Partitions.Contains(source))) return null;

        // The subquery of the parents has the alias of their table, so its column is written in the same way. CROSS JOIN makes SQLite begin with it.
        var match = new SqlBinaryExpression(ExpressionType.Equal, parents.Projection[0].Expression, source, typeof(bool), joinCondition.TypeMapping);
        SelectExpression used = children
            .Update([parents, new CrossJoinExpression(first)], match, [], null, [new ProjectionExpression(source, source.Name)], [], null, null)
            .WithAlias(null!);
        return children.With(children.Tables, Combine([.. Split(children.Predicate), new InExpression(source, used, joinCondition.TypeMapping!)]));
    }
}
