using Microsoft.EntityFrameworkCore.Query.SqlExpressions;
using static DEngine.EntityFrameworkCore.SqlTree;

namespace DEngine.EntityFrameworkCore;

/// <summary>
/// Replaces <c>FROM a WHERE EXISTS (SELECT 1 FROM b WHERE a.id = b.a AND b.x = @x)</c> with <c>FROM a WHERE a.id IN (SELECT b.a FROM b WHERE b.x = @x)</c>.
/// EF Core generates the former for <c>Any</c>, and SQLite would run the subquery for every row of <c>a</c>.
/// </summary>
/// <remarks>
/// SQLite computes all keys of the IN first. So <c>b.x</c> must be a key or a foreign key, and the query must otherwise read all of <c>a</c>. A query with a
/// limit may stop early, so it is changed only if the conditions select single rows of <c>b</c>.
/// </remarks>
internal static class SemiJoin
{
    /// <param name="query">A whole query, or the subquery that it begins with. SQLite may read only a few rows of any other subquery.</param>
    /// <param name="isLimited">Whether an enclosing query has a limit.</param>
    public static SelectExpression Rewrite(SelectExpression query, bool isLimited = false)
    {
        isLimited |= query.Limit is not null;
        if (query.Tables is [] || query.Tables.Skip(1).Any(static table => table is not LeftJoinExpression)) return query;
        if (query is { Tables: [SelectExpression first, ..], Predicate: null })
            return Rewrite(first, isLimited) is var rewritten && rewritten != first ? query.WithTable(0, rewritten) : query;

        List<SqlExpression> conditions = [.. Split(query.Predicate)];
        bool hasIndexedCondition = SqlUsage.Of(conditions.Where(static condition => condition is not ExistsExpression)).Columns
            .Exists(column => column.TableAlias != query.Tables[0].Alias || query.Tables[0].IsIndexedBy(column.Name));
        return !hasIndexedCondition && TryReplaceOne(conditions, query.Tables[0], isLimited) ? query.With(query.Tables, Combine(conditions)) : query;
    }

    private static bool TryReplaceOne(List<SqlExpression> conditions, TableExpressionBase outer, bool isLimited)
    {
        for (int i = 0; i < conditions.Count; i++)
        {
            if (conditions[i] is not ExistsExpression exists || TryConvert(exists, outer, isLimited) is not { } converted) continue;
            conditions[i] = converted;
            return true;
        }

        return false;
    }

    private static InExpression? TryConvert(ExistsExpression exists, TableExpressionBase outer, bool isLimited)
    {
        SelectExpression inner = exists.Subquery;
        if (inner is not { KeepsRows: true, Offset: null, Limit: null, Tables: [TableExpression first, ..] }
            || inner.Tables.Skip(1).Any(static table => table is not (InnerJoinExpression or LeftJoinExpression))) return null;

        // The outer column must be on the left, as it is in the IN, because SQLite compares text by the collation of the left column.
        List<SqlExpression> conditions = [.. Split(inner.Predicate)];
        int position = conditions.FindIndex(condition =>
            MatchEquality(condition) is var (left, right) && left.TableAlias == outer.Alias && outer.IsIndexedBy(left.Name) && right.TableAlias == first.Alias);
        if (position < 0) return null;
        (ColumnExpression key, ColumnExpression reference) = MatchEquality(conditions[position])!.Value;
        conditions.RemoveAt(position);
        bool isSelective = isLimited
            ? first.IsUniqueBy(first.GivenColumns(conditions))
            : inner.Tables.Any(table => table.Source.IsSelectedBy(conditions)) || TryReplaceOne(conditions, first, isLimited);
        if (!isSelective) return null;

        SelectExpression keys =
            inner.Update(inner.Tables, Combine(conditions), [], null, [new ProjectionExpression(reference, reference.Name)], [], null, null);
        return SqlUsage.Of([keys]) is { Columns: [], IsVolatile: false } ? new InExpression(key, keys, exists.TypeMapping!) : null;
    }
}
