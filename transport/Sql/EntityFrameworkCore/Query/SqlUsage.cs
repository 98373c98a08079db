using System.Linq.Expressions;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;

namespace DEngine.EntityFrameworkCore;

/// <summary>Finds what SQL expressions depend on.</summary>
internal sealed class SqlUsage : ExpressionVisitor
{
    private readonly List<string?> _declared = [];

    /// <summary>Gets the columns that they read, apart from those of their own subqueries' tables.</summary>
    public List<ColumnExpression> Columns { get; } = [];

    public IEnumerable<string> Aliases => Columns.Select(static column => column.TableAlias).Distinct();

    /// <summary>Gets whether evaluating them again could give another result. Raw SQL could contain anything.</summary>
    public bool IsVolatile { get; private set; }

    public static SqlUsage Of(IEnumerable<Expression> expressions)
    {
        var usage = new SqlUsage();
        foreach (Expression expression in expressions) usage.Visit(expression);
        return usage;
    }

    protected override Expression VisitExtension(Expression node)
    {
        IsVolatile |= node is SqlFunctionExpression { Name: "random" or "randomblob" } or SqlConstantExpression { Value: "now" } or FromSqlExpression;
        if (node is ColumnExpression column && !_declared.Contains(column.TableAlias)) Columns.Add(column);
        int outside = _declared.Count;
        if (node is SelectExpression select) _declared.AddRange(select.Tables.Select(static table => table.Source.Alias));
        base.VisitExtension(node);
        _declared.RemoveRange(outside, _declared.Count - outside);
        return node;
    }
}
