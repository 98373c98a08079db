using System.Data.Common;
using DEngine.Sqlite;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;
using SQLitePCL;

namespace DEngine.EntityFrameworkCore;

/// <summary>Sends all statements of one save as one log entry, and gives the generated values to the entities.</summary>
/// <param name="statements">The statements.</param>
/// <param name="connection">The context's connection, which is open.</param>
/// <param name="returnsRowid">Whether the application could ask for <c>last_insert_rowid()</c> afterward.</param>
/// <param name="blocks">Whether the caller is synchronous.</param>
/// <param name="cancellationToken">Cancels the wait for the entry.</param>
internal sealed class SaveEntry(SaveStatements statements, DataSourceConnection connection, bool returnsRowid, bool blocks, CancellationToken cancellationToken)
{
    private bool _isSaved;

    /// <summary>The row that has rolled the current attempt back, because it was missing or had changed.</summary>
    private RowChange? _conflict;

    public static async Task<int> RunAsync(
        IEnumerable<ModificationCommandBatch> batches, DataSourceConnection connection, bool blocks, CancellationToken cancellationToken)
    {
        List<IReadOnlyModificationCommand> rows = Collect(batches, connection);
        if (rows.Count == 0) return 0;
        bool staysOpen = !await connection.OpenAsync(blocks, cancellationToken).ConfigureAwait(false);
        try
        {
            bool returnsRowid = staysOpen && rows.Exists(static row => row.EntityState == EntityState.Added);
            await new SaveEntry(new SaveStatements(rows, connection.Context), connection, returnsRowid, blocks, cancellationToken).SaveAsync()
                .ConfigureAwait(false);
            return rows.Count;
        }
        finally
        {
            await connection.CloseAsync(blocks).ConfigureAwait(false);
        }
    }

    /// <summary>EF Core creates the batches while they are enumerated.</summary>
    private static List<IReadOnlyModificationCommand> Collect(IEnumerable<ModificationCommandBatch> batches, DataSourceConnection connection)
    {
        connection.IsCollectingRows = true;
        try
        {
            return [.. batches.SelectMany(static batch => batch.ModificationCommands)];
        }
        finally
        {
            connection.IsCollectingRows = false;
        }
    }

    /// <summary>Errors of the cluster are not wrapped in a <see cref="DbUpdateException"/>, which tells an application that its rows are wrong.</summary>
    private async Task SaveAsync()
    {
        try
        {
            // An attempt with a conflict was rolled back, so if the application ignores the conflict, the save is sent again without that check.
            while (await AttemptAsync().ConfigureAwait(false) is { } ignored) ignored.Action = StatementAction.Run;
        }
        catch (Exception failure) when (_isSaved)
        {
            throw new InvalidOperationException(
                "The changes were saved, but the context could not process the result. Do not save them again with this context.", failure);
        }
        catch (Exception failure) when (failure is not (DbUpdateException or DEngineException or OperationCanceledException))
        {
            List<RowChange> all = statements.Changes;
            List<RowChange> suspects = failure.Data[StatementCommandType.StepKey] is int step && step < all.Count ? [all[step]] : all;
            string message = failure is SqliteException { SqliteErrorCode: raw.SQLITE_TOOBIG } ? failure.Message : RelationalStrings.UpdateStoreException;
            throw new DbUpdateException(message, failure, [.. suspects.SelectMany(static row => row.Source.Entries)]);
        }
    }

    /// <summary>Runs one command. As on plain SQLite, a conflict is not an error of the command, which has ended by the time that it is reported.</summary>
    /// <returns>The row whose conflict the application has chosen to ignore, or null if the save is complete.</returns>
    private async Task<RowChange?> AttemptAsync()
    {
        _conflict = null;
        using var command = new CombinedCommand(connection, statements.Template, statements.Values, CommandSource.SaveChanges);
        RelationalDataReader reader = await command.ExecuteReaderAsync(() => SendAsync(command), blocks, cancellationToken).ConfigureAwait(false);
        try
        {
            RowChange? conflict = _conflict ?? PropagateResults(reader);
            if (conflict is not null) await ReportConflictAsync(conflict.Source.Entries, reader).ConfigureAwait(false);
            return conflict;
        }
        finally
        {
            if (blocks) reader.Dispose();
            else await reader.DisposeAsync().ConfigureAwait(false);
        }
    }

    private async ValueTask<DbDataReader> SendAsync(CombinedCommand command)
    {
        DEngineConnection target = connection.Replicated;
        StatementList list = statements.BuildList(command.Command, returnsRowid);
        try
        {
            List<object?>[] reply = await target.Session.SendAsync(list, command.LockTimeout, blocks, cancellationToken).ConfigureAwait(false);
            _isSaved = true;
            return new BufferedDataReader(statements.ReadReply(list, reply, target.Counters), static () => { });
        }
        catch (RowCountException failure)
        {
            _conflict = statements.Changes[failure.Step];
            return new BufferedDataReader([], static () => { });
        }
    }

    /// <returns>The first row that has no result, which is possible only if an interceptor has supplied the reader.</returns>
    private RowChange? PropagateResults(RelationalDataReader reader)
    {
        foreach (RowChange change in statements.Changes.Where(static change => change.Action != StatementAction.Run))
        {
            if (!reader.Read()) return _isSaved ? throw new InvalidOperationException("An interceptor has consumed or replaced the results.") : change;
            if (change.Action == StatementAction.Return) change.Source.PropagateResults(reader);
            reader.DbDataReader.NextResult();
        }

        return null;
    }

    /// <exception cref="DbUpdateConcurrencyException">No interceptor has suppressed the conflict.</exception>
    private async Task ReportConflictAsync(IReadOnlyList<IUpdateEntry> entries, RelationalDataReader reader)
    {
        var logger = connection.Context.GetService<IDiagnosticsLogger<DbLoggerCategory.Update>>();
        var conflict = new DbUpdateConcurrencyException(RelationalStrings.UpdateConcurrencyException(1, 0), entries);
        InterceptionResult decision = blocks
            ? logger.OptimisticConcurrencyException(connection.Context, entries, conflict, Describe)
            : await logger.OptimisticConcurrencyExceptionAsync(connection.Context, entries, conflict, Describe, cancellationToken).ConfigureAwait(false);
        if (!decision.IsSuppressed) throw conflict;

        RelationalConcurrencyExceptionEventData Describe(
            DbContext context, DbUpdateConcurrencyException failure, IReadOnlyList<IUpdateEntry> rows, EventDefinition<Exception> definition) => new(
            definition, (_, _) => definition.GenerateMessage(failure), context, connection.DbConnection, reader.DbCommand, reader.DbDataReader,
            reader.CommandId, connection.ConnectionId, rows, failure);
    }
}
