using System.Data.Common;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Storage;

namespace DEngine.EntityFrameworkCore;

/// <summary>Runs all parts of a split query on the snapshot of its first part, even if the context has saved in the meantime.</summary>
/// <remarks>
/// EF Core rents a command for each part, and starts a part only when it needs its first row. All parts of one query receive the same dictionary of parameter
/// values, which identifies the query. EF Core returns the first part's command when the query has ended.
/// </remarks>
/// <param name="inner">EF Core's command, or the application's replacement.</param>
/// <param name="openQueries">The first parts of the context's queries that have not ended.</param>
internal sealed class QueryCommand(IRelationalCommand inner, List<QueryCommand> openQueries) : IRelationalCommand
{
    private object? _query;
    private DEngineCommand? _command;

    public string CommandText => inner.CommandText;

    public string LogCommandText => inner.LogCommandText;

    public IReadOnlyList<IRelationalParameter> Parameters => inner.Parameters;

    public RelationalDataReader ExecuteReader(RelationalCommandParameterObject parameterObject) =>
        ExecuteReaderAsync(parameterObject, blocks: true, CancellationToken.None).GetAwaiter().GetResult();

    public Task<RelationalDataReader> ExecuteReaderAsync(RelationalCommandParameterObject parameterObject, CancellationToken cancellationToken = default) =>
        ExecuteReaderAsync(parameterObject, blocks: false, cancellationToken);

    public void End()
    {
        openQueries.Remove(this);
        (_query, _command) = (null, null);
    }

    public void PopulateFrom(IRelationalCommandTemplate commandTemplate) => inner.PopulateFrom(commandTemplate);

    public DbCommand CreateDbCommand(RelationalCommandParameterObject parameterObject, Guid commandId, DbCommandMethod commandMethod) =>
        inner.CreateDbCommand(parameterObject, commandId, commandMethod);

    public int ExecuteNonQuery(RelationalCommandParameterObject parameterObject) => inner.ExecuteNonQuery(parameterObject);

    public Task<int> ExecuteNonQueryAsync(RelationalCommandParameterObject parameterObject, CancellationToken cancellationToken = default) =>
        inner.ExecuteNonQueryAsync(parameterObject, cancellationToken);

    public object? ExecuteScalar(RelationalCommandParameterObject parameterObject) => inner.ExecuteScalar(parameterObject);

    public Task<object?> ExecuteScalarAsync(RelationalCommandParameterObject parameterObject, CancellationToken cancellationToken = default) =>
        inner.ExecuteScalarAsync(parameterObject, cancellationToken);

    private async Task<RelationalDataReader> ExecuteReaderAsync(RelationalCommandParameterObject parameters, bool blocks, CancellationToken cancellationToken)
    {
        DEngineConnection connection = ((DataSourceConnection)parameters.Connection).Replicated;
        _query = parameters.ParameterValues;
        QueryCommand? first = _query is null ? null : openQueries.Find(open => open._query == _query);
        connection.CommandCreated = command =>
        {
            // EF Core may buffer the rows and close the reader, but keeps the command until the query has ended.
            command.KeepsSnapshot = true;
            if (first?._command is { } earlier) command.ShareSnapshotOf(earlier);
            if (_command is not { HoldsSnapshot: true }) _command = command;
        };
        try
        {
            RelationalDataReader reader = blocks
                ? inner.ExecuteReader(parameters)
                : await inner.ExecuteReaderAsync(parameters, cancellationToken).ConfigureAwait(false);
            _command = reader.DbCommand as DEngineCommand ?? _command;
            if (first is null) openQueries.Add(this);
            return reader;
        }
        finally
        {
            connection.CommandCreated = null;
        }
    }
}
