using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;
using static DEngine.EntityFrameworkCore.SqlTree;

namespace DEngine.EntityFrameworkCore;

/// <summary>
/// Numbers only the children of the parents that a query selects. For the first children of each parent, EF Core joins a subquery with
/// <c>ROW_NUMBER() OVER (PARTITION BY b.parent ...)</c>, for which SQLite would sort all of <c>b</c>. This adds <c>WHERE b.parent IN (SELECT a.id ...)</c>.
/// </summary>
/// <remarks>The filter removes only whole partitions, and keeps at least those that the join can use, so the row numbers are the same.</remarks>
internal static class PartitionFilter
{
    public static SelectExpression Rewrite(SelectExpression query)
    {
        if (query.Tables.Skip(1).Any(static table => table is not (LeftJoinExpression or InnerJoinExpression))) return query;
        for (int i = 1; i < query.Tables.Count; i++)
        {
            var join = (PredicateJoinExpressionBase)query.Tables[i];
            if (join.Table is not SelectExpression children) continue;
            foreach ((ColumnExpression key, ColumnExpression reference) in Split(join.JoinPredicate).Select(MatchEquality).Where(static pair => pair.HasValue)
                .Select(static pair => pair!.Value))
            {
                // With other types, the join, the IN and the partitions could each compare by another collation or affinity.
                bool isExact = key.TypeMapping?.StoreType == reference.TypeMapping?.StoreType
                    && (key.TypeMapping?.StoreType == "INTEGER" || key.Type == typeof(Guid));
                if (!isExact || key.TableAlias != query.Tables[0].Alias || reference.TableAlias != children.Alias) continue;
                if (KeysOf(query, key) is { } keys && TryFilter(children, reference.Name, keys, join.JoinPredicate) is { } filtered)
                    query = query.WithTable(i, join.Update(children = filtered, join.JoinPredicate));
            }
        }

        return query;
    }

    /// <summary>Returns a query for at least those values of a column of the first table that are in the result, or null if it would select all.</summary>
    private static SelectExpression? KeysOf(SelectExpression query, ColumnExpression key, bool mayKeepLimit = false)
    {
        TableExpressionBase parent = query.Tables[0];
        if (parent is SelectExpression { KeepsRows: true, Tables: [var first, ..] } page)
        {
            bool onlyJoins = page.Tables.Skip(1).All(static table => table is LeftJoinExpression or InnerJoinExpression);
            return onlyJoins && page.Projected(key.Name) is ColumnExpression source && source.TableAlias == first.Alias
                ? KeysOf(page, source, mayKeepLimit: true)
                : null;
        }

        if (parent is not TableExpression { Table: ITable } || !query.KeepsRows) return null;
        SqlExpression[] all = [.. Split(query.Predicate)], conditions = Array.FindAll(all, condition => IsRepeatable([condition]));

        // A second evaluation selects the same page only if the order is total.
        IEnumerable<string> order = query.Orderings.Select(static by => by.Expression).OfType<ColumnExpression>()
            .Where(static column => !column.IsNullable).Select(static column => column.Name);
        bool keepsLimit = mayKeepLimit && query is { Limit: not null, Tables.Count: 1 } && conditions.Length == all.Length
            && IsRepeatable(query.Orderings.Select(static by => by.Expression)) && parent.IsUniqueBy(order);
        return !keepsLimit && conditions.Length == 0 ? null : query.Update(
            [parent], Combine(conditions), [], null, [new ProjectionExpression(key, key.Name)],
            keepsLimit ? query.Orderings : [], keepsLimit ? query.Offset : null, keepsLimit ? query.Limit : null).WithAlias(null!);

        bool IsRepeatable(IEnumerable<SqlExpression> expressions) =>
            SqlUsage.Of(expressions) is { IsVolatile: false } usage && usage.Aliases.All(alias => alias == parent.Alias);
    }

    /// <summary>Follows a column down to the subquery that numbers the rows, and filters that one.</summary>
    /// <returns>Null unless all of its windows are partitioned by the column.</returns>
    private static SelectExpression? TryFilter(SelectExpression children, string column, SelectExpression keys, SqlExpression template)
    {
        if (children is not { KeepsRows: true, Offset: null, Limit: null, Tables: [var first, ..] }
            || children.Tables.Skip(1).Any(static table => table is not (LeftJoinExpression or InnerJoinExpression))
            || children.Projected(column) is not ColumnExpression source || source.TableAlias != first.Alias) return null;

        RowNumberExpression[] windows = [.. children.Projection.Select(static projection => projection.Expression).OfType<RowNumberExpression>()];
        if (windows.Length == 0)
            return first is SelectExpression inner && TryFilter(inner, source.Name, keys, template) is { } filtered ? children.WithTable(0, filtered) : null;
        return Array.TrueForAll(windows, window => window.Partitions.Contains(source))
            ? children.With(children.Tables, Combine([.. Split(children.Predicate), new InExpression(source, keys, template.TypeMapping!)]))
            : null;
    }
}
