using System.Linq.Expressions;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;

namespace DEngine.EntityFrameworkCore;

/// <summary>
/// Replaces <c>a LEFT JOIN (SELECT ... FROM b JOIN c)</c> with <c>a LEFT JOIN b LEFT JOIN c</c>. EF Core generates the former for a nested include, and SQLite
/// would compute that subquery for all rows of its tables. <see cref="NestedJoin"/> decides whether the results are the same.
/// </summary>
internal sealed class JoinFlattener : ExpressionVisitor
{
    /// <summary>SQLite joins at most 64 tables, including those of the subqueries that it flattens by itself.</summary>
    private const int TablesMax = 32;

    protected override Expression VisitExtension(Expression node)
    {
        Expression visited = base.VisitExtension(node);
        if (visited is not SelectExpression select) return visited;
        for (int i = 1; i < select.Tables.Count; i++)
        {
            if (select.Tables[i] is not LeftJoinExpression { Table: SelectExpression { Tables.Count: > 1 } subquery } join
                || select.Tables.Count + subquery.Tables.Count > TablesMax || !OnlyJoins(subquery)) continue;
            var inliner = new ColumnInliner(subquery);
            if (NestedJoin.TryFlatten(subquery, (SqlExpression)inliner.Visit(join.JoinPredicate)) is not { } joins) continue;
            select = (SelectExpression)inliner.Visit(select.With([.. select.Tables.Take(i), .. joins, .. select.Tables.Skip(i + 1)], select.Predicate));
        }

        return select;
    }

    /// <summary>A computed column is excluded, because it need not be null where the outer join has found no row.</summary>
    private static bool OnlyJoins(SelectExpression subquery) =>
        subquery is { KeepsRows: true, Orderings: [], Offset: null, Limit: null }
        && subquery.Projection.All(projection => projection.Expression is ColumnExpression column
            && subquery.Tables.Any(table => table.Source.Alias == column.TableAlias));

    /// <summary>Replaces each column of a subquery with the column that the subquery selects. EF Core's aliases are unique in a query.</summary>
    private sealed class ColumnInliner(SelectExpression subquery) : ExpressionVisitor
    {
        protected override Expression VisitExtension(Expression node)
        {
            if (node is not ColumnExpression column || column.TableAlias != subquery.Alias) return base.VisitExtension(node);
            var source = (ColumnExpression)subquery.Projected(column.Name);
            return new ColumnExpression(source.Name, source.TableAlias, column.Type, column.TypeMapping, column.IsNullable);
        }
    }
}
