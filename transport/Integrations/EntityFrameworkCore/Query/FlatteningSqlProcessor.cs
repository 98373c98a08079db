using System.Linq.Expressions;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;

namespace DEngine.EntityFrameworkCore;

/// <summary>Runs the <see cref="JoinFlattener"/> after the provider's last step, when every condition has SQL's semantics for null.</summary>
internal sealed class FlatteningSqlProcessor(
    RelationalParameterBasedSqlProcessor original, RelationalParameterBasedSqlProcessorDependencies dependencies,
    RelationalParameterBasedSqlProcessorParameters parameters) : RelationalParameterBasedSqlProcessor(dependencies, parameters)
{
    public override Expression Process(Expression queryExpression, ParametersCacheDecorator parametersDecorator)
    {
        Expression processed = original.Process(queryExpression, parametersDecorator);
        return processed is SelectExpression ? new JoinFlattener().Visit(processed) : processed;
    }

    internal sealed class Factory(IRelationalParameterBasedSqlProcessorFactory original, RelationalParameterBasedSqlProcessorDependencies dependencies)
        : IRelationalParameterBasedSqlProcessorFactory
    {
        public RelationalParameterBasedSqlProcessor Create(RelationalParameterBasedSqlProcessorParameters parameters) =>
            new FlatteningSqlProcessor(original.Create(parameters), dependencies, parameters);
    }
}
