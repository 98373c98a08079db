using System.Data.Common;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;

namespace DEngine.EntityFrameworkCore;

/// <summary>
/// Reports the statements of one log entry, which is a save or a migration, to EF Core's logs and interceptors as one command. A command that has begun ends
/// exactly once: it is executed, fails or is canceled. An instance runs once.
/// </summary>
internal sealed class CombinedCommand : IDisposable
{
    private readonly DateTimeOffset _start = TimeProvider.System.GetUtcNow();
    private readonly IRelationalConnection _connection;
    private readonly IRelationalCommandDiagnosticsLogger _logger;
    private readonly DbCommandMethod _method;
    private readonly CommandSource _source;
    private readonly string _logText;

    /// <summary>Creates the ADO.NET command, which interceptors can change or replace. It only carries the SQL and the values, and is never executed.</summary>
    public CombinedCommand(IRelationalConnection connection, IRelationalCommand template, IReadOnlyDictionary<string, object?>? values, CommandSource source)
    {
        (_connection, _source, _logText) = (connection, source, template.LogCommandText);
        _logger = connection.Context.GetService<IRelationalCommandDiagnosticsLogger>();
        _method = source == CommandSource.SaveChanges ? DbCommandMethod.ExecuteReader : DbCommandMethod.ExecuteNonQuery;
        Id = _logger.ShouldLogCommandCreate(_start) || _logger.ShouldLogCommandExecute(_start) ? Guid.NewGuid() : Guid.Empty;
        Command = template.CreateDbCommand(new RelationalCommandParameterObject(connection, values, null, connection.Context, _logger, source), Id, _method);
    }

    public Guid Id { get; }

    public DbCommand Command { get; }

    /// <summary>Gets how long the entry may wait for another connection's transaction.</summary>
    public TimeSpan LockTimeout => DEngineConnection.ToTimeout(Command.CommandTimeout);

    private TimeSpan Elapsed => TimeProvider.System.GetUtcNow() - _start;

    /// <summary>Runs a save, unless an interceptor supplies its result. Disposing of the reader disposes of the command.</summary>
    public async ValueTask<RelationalDataReader> ExecuteReaderAsync(Func<ValueTask<DbDataReader>> send, bool blocks, CancellationToken cancellationToken)
    {
        (IRelationalConnection connection, Guid connectionId) = (_connection, _connection.ConnectionId);
        DbDataReader results = await RunAsync(
            () => blocks
                ? new(_logger.CommandReaderExecuting(connection, Command, _logText, connection.Context, Id, connectionId, _start, _source))
                : _logger.CommandReaderExecutingAsync(connection, Command, _logText, connection.Context, Id, connectionId, _start, _source, cancellationToken),
            send,
            rows => blocks
                ? new(_logger.CommandReaderExecuted(connection, Command, _logText, connection.Context, Id, connectionId, rows, _start, Elapsed, _source))
                : _logger.CommandReaderExecutedAsync(
                    connection, Command, _logText, connection.Context, Id, connectionId, rows, _start, Elapsed, _source, CancellationToken.None),
            blocks).ConfigureAwait(false);

        // The connection is open already, so this call only balances the one in which the reader closes it.
        connection.Open();
        var reader = new RelationalDataReader();
        reader.Initialize(connection, Command, results, Id, _logger);
        return reader;
    }

    /// <summary>Runs a migration, unless an interceptor supplies its result.</summary>
    public ValueTask<int> ExecuteNonQueryAsync(Func<ValueTask<int>> send, bool blocks, CancellationToken cancellationToken)
    {
        (IRelationalConnection connection, Guid connectionId) = (_connection, _connection.ConnectionId);
        return RunAsync(
            () => blocks
                ? new(_logger.CommandNonQueryExecuting(connection, Command, _logText, connection.Context, Id, connectionId, _start, _source))
                : _logger.CommandNonQueryExecutingAsync(
                    connection, Command, _logText, connection.Context, Id, connectionId, _start, _source, cancellationToken),
            send,
            count => blocks
                ? new(_logger.CommandNonQueryExecuted(connection, Command, _logText, connection.Context, Id, connectionId, count, _start, Elapsed, _source))
                : _logger.CommandNonQueryExecutedAsync(
                    connection, Command, _logText, connection.Context, Id, connectionId, count, _start, Elapsed, _source, CancellationToken.None),
            blocks);
    }

    public void Dispose() => Command.Dispose();

    /// <remarks>The end of a command gets no cancellation token, because an interceptor may have to release something.</remarks>
    private async ValueTask<T> RunAsync<T>(Func<ValueTask<InterceptionResult<T>>> begin, Func<ValueTask<T>> send, Func<T, ValueTask<T>> end, bool blocks)
    {
        bool isObserved = _logger.ShouldLogCommandExecute(_start);
        T result;
        try
        {
            InterceptionResult<T> intercepted = isObserved ? await begin().ConfigureAwait(false) : default;
            result = intercepted.HasResult ? intercepted.Result : await send().ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            await ReportAsync(failure, blocks).ConfigureAwait(false);
            throw;
        }

        return isObserved ? await end(result).ConfigureAwait(false) : result;
    }

    private Task ReportAsync(Exception failure, bool blocks)
    {
        (IRelationalConnection connection, Guid connectionId) = (_connection, _connection.ConnectionId);
        switch (IsCanceled: failure is OperationCanceledException, blocks)
        {
            case (true, false):
                return _logger.CommandCanceledAsync(connection, Command, _logText, connection.Context, _method, Id, connectionId, _start, Elapsed, _source);
            case (false, false):
                return _logger.CommandErrorAsync(
                    connection, Command, _logText, connection.Context, _method, Id, connectionId, failure, _start, Elapsed, _source);
            case (true, true):
                _logger.CommandCanceled(connection, Command, _logText, connection.Context, _method, Id, connectionId, _start, Elapsed, _source);
                return Task.CompletedTask;
            default:
                _logger.CommandError(connection, Command, _logText, connection.Context, _method, Id, connectionId, failure, _start, Elapsed, _source);
                return Task.CompletedTask;
        }
    }
}
