using System.Linq.Expressions;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;

namespace DEngine.EntityFrameworkCore;

/// <summary>
/// Rewrites the queries for which SQLite would read whole tables. It runs after the provider's last step, when every condition has SQL's semantics for null.
/// </summary>
internal sealed class RewritingSqlProcessor(
    RelationalParameterBasedSqlProcessor original, RelationalParameterBasedSqlProcessorDependencies dependencies,
    RelationalParameterBasedSqlProcessorParameters parameters) : RelationalParameterBasedSqlProcessor(dependencies, parameters)
{
    public override Expression Process(Expression queryExpression, ParametersCacheDecorator parametersDecorator)
    {
        Expression processed = original.Process(queryExpression, parametersDecorator);
        return processed is SelectExpression query ? new JoinFlattener().Visit(PartitionFilter.Rewrite(SemiJoin.Rewrite(query))) : processed;
    }

    internal sealed class Factory(IRelationalParameterBasedSqlProcessorFactory original, RelationalParameterBasedSqlProcessorDependencies dependencies)
        : IRelationalParameterBasedSqlProcessorFactory
    {
        public RelationalParameterBasedSqlProcessor Create(RelationalParameterBasedSqlProcessorParameters parameters) =>
            new RewritingSqlProcessor(original.Create(parameters), dependencies, parameters);
    }
}
