using System.Data.Common;
using Microsoft.EntityFrameworkCore.Diagnostics;

namespace DEngine.EntityFrameworkCore;

/// <summary>
/// Reports the statements of one save to EF Core's logs and command interceptors. All of them are announced before the save is sent, and each is reported with
/// the duration of the whole save.
/// </summary>
internal sealed class SaveEvents(ReplicatedConnection connection, IRelationalCommandDiagnosticsLogger logger, bool blocks, CancellationToken cancellationToken)
{
    private const CommandSource Source = CommandSource.SaveChanges;

    private readonly DateTimeOffset _start = TimeProvider.System.GetUtcNow();

    private TimeSpan Elapsed => TimeProvider.System.GetUtcNow() - _start;

    public async ValueTask OnExecutingAsync(RowChange change)
    {
        if (!logger.ShouldLogCommandExecute(_start)) return;
        (DbCommand command, Guid id) = (change.Command, Guid.NewGuid());
        change.CommandId = id;
        InterceptionResult<DbDataReader> result = blocks
            ? logger.CommandReaderExecuting(connection, command, command.CommandText, connection.Context, id, connection.ConnectionId, _start, Source)
            : await logger.CommandReaderExecutingAsync(
                connection, command, command.CommandText, connection.Context, id, connection.ConnectionId, _start, Source, cancellationToken)
                .ConfigureAwait(false);
        if (result.HasResult) throw new InvalidOperationException("An interceptor cannot suppress a single statement of a save to a replicated database.");
    }

    /// <summary>The save has been applied, so it can no longer be canceled.</summary>
    public ValueTask<DbDataReader> OnExecutedAsync(RowChange change, DbDataReader reader)
    {
        if (change is not { CommandId: { } id, Command: var command }) return new(reader);
        return blocks
            ? new(logger.CommandReaderExecuted(
                connection, command, command.CommandText, connection.Context, id, connection.ConnectionId, reader, _start, Elapsed, Source))
            : logger.CommandReaderExecutedAsync(
                connection, command, command.CommandText, connection.Context, id, connection.ConnectionId, reader, _start, Elapsed, Source,
                CancellationToken.None);
    }

    public Task OnFailedAsync(RowChange change, Exception failure)
    {
        const DbCommandMethod Method = DbCommandMethod.ExecuteReader;
        (DbCommand command, Guid id) = (change.Command, change.CommandId ?? Guid.Empty);
        if (!blocks)
        {
            return logger.CommandErrorAsync(
                connection, command, command.CommandText, connection.Context, Method, id, connection.ConnectionId, failure, _start, Elapsed, Source,
                CancellationToken.None);
        }

        logger.CommandError(
            connection, command, command.CommandText, connection.Context, Method, id, connection.ConnectionId, failure, _start, Elapsed, Source);
        return Task.CompletedTask;
    }
}
