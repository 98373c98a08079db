using System.Data;
using DEngine.RemoteSql;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>Runs all statements of a command, each where it belongs, and collects their results.</summary>
/// <remarks>
/// Outside a transaction, the statements are atomic. They become one log entry if its reply can carry their results, and otherwise run in an implicit
/// transaction, which is committed before the caller sees a row.
/// </remarks>
internal sealed class TextExecution(DEngineConnection connection, DEngineCommand command, bool needsRows, bool blocks, CancellationToken cancellationToken)
{
    private readonly List<StatementResult> _results = [];
    private readonly Func<string, object?> _findValue = StatementListBuilder.ValuesOf(command.Parameters);
    private readonly TimeSpan _timeout = DEngineConnection.ToTimeout(command.CommandTimeout);
    private readonly CallerLimits? _limits = connection.Local.Limits;
    private bool _hasCommitted;

    public async Task<List<StatementResult>> RunAsync(List<TextStatement> statements)
    {
        if (!connection.IsInTransaction && TextStatement.WithoutTransactions(statements) is { } atomic)
        {
            connection.ExpectsRollback = atomic.Count < statements.Count;
            await RunAtomicallyAsync(atomic).ConfigureAwait(false);
            connection.ExpectsRollback = false;
            return _results;
        }

        try
        {
            await RunInPartsAsync(statements).ConfigureAwait(false);
            return _results;
        }
        catch (Exception failure)
            when (_hasCommitted && failure is SqliteException { SqliteErrorCode: raw.SQLITE_BUSY } or (DEngineException and not UnknownOutcomeException))
        {
            // These errors promise that nothing was written.
            throw new UnknownOutcomeException(
                "The command has committed some of its statements, and could not run the rest. Send each transaction as a command of its own, so that it can "
                + "be retried. The inner exception describes only the rest.", failure);
        }
    }

    private async Task RunInPartsAsync(List<TextStatement> statements)
    {
        for (int i = 0; i < statements.Count;)
        {
            if (statements[i].ControlsTransaction)
            {
                await ControlTransactionAsync(statements[i++]).ConfigureAwait(false);
                AddChanges(0);
            }
            else if (connection.Transaction is { } transaction)
            {
                Run(statements[i++], transaction.Writer, transaction.Snapshot);
            }
            else
            {
                List<TextStatement> outside = [.. statements.Skip(i).TakeWhile(static statement => !statement.ControlsTransaction)];
                await RunAtomicallyAsync(outside).ConfigureAwait(false);
                _hasCommitted |= outside.Exists(static statement => statement.Role == StatementRole.Write);
                i += outside.Count;
            }
        }
    }

    private async Task ControlTransactionAsync(TextStatement statement)
    {
        if (statement.Role == StatementRole.Begin || (statement.Role == StatementRole.Savepoint && !connection.IsInTransaction))
        {
            (await DEngineTransaction.BeginAsync(connection, IsolationLevel.Serializable, _timeout, blocks, cancellationToken).ConfigureAwait(false))
                .BegunBy = statement.Role;
        }

        if (connection.Transaction is not { } transaction)
        {
            bool isExpected = statement.Role == StatementRole.Rollback && connection.ExpectsRollback;
            connection.ExpectsRollback = false;
            if (isExpected) return;
            throw ProviderErrors.Create(raw.SQLITE_ERROR, statement.Role switch
            {
                StatementRole.Commit => "cannot commit - no transaction is active",
                StatementRole.Rollback => "cannot rollback - no transaction is active",
                _ => $"no such savepoint: {statement.Name}",
            });
        }

        switch (statement.Role)
        {
            case StatementRole.Commit:
            case StatementRole.Release when transaction.IsBegunBy(statement.Name):
                await transaction.CommitAsync(blocks, cancellationToken).ConfigureAwait(false);
                _hasCommitted = true;
                break;
            case StatementRole.Rollback:
                transaction.RollBackBySql();
                break;
            case StatementRole.Savepoint:
                transaction.Save(statement.Name);
                break;
            case StatementRole.Release:
                transaction.Release(statement.Name);
                break;
            case StatementRole.RollbackTo:
                transaction.Rollback(statement.Name);
                break;
        }
    }

    private async Task RunAtomicallyAsync(List<TextStatement> statements)
    {
        int keysOff = statements.FindLastIndex(static statement => statement.Role == StatementRole.ForeignKeysOff);
        if (keysOff > statements.FindLastIndex(static statement => statement.Role == StatementRole.ForeignKeysOn))
        {
            throw new InvalidOperationException(
                "PRAGMA foreign_keys lasts only for one command on a replicated database. Turn foreign keys off and on again in the same call, "
                + "outside any BEGIN and COMMIT, and without a ROLLBACK or a savepoint between the two.");
        }

        if (!statements.Exists(static statement => statement.Role == StatementRole.Write))
        {
            await ReadAsync(statements).ConfigureAwait(false);
            return;
        }

        bool returnsRows = needsRows && statements.Exists(static statement => statement.IsQuery || statement.HasReturningClause);

        // In a transaction, a remote caller's limits stop a statement before it reaches the log. Canceling it on the replicas would need all members.
        bool needsTransaction = returnsRows || _limits is not null;
        if (needsTransaction || statements.Exists(static statement => statement.ReadsCounters))
        {
            try
            {
                await RunInImplicitTransactionAsync(statements).ConfigureAwait(false);
                return;
            }
            catch (InvalidRequestException failure) when (!needsTransaction && failure.Code == ErrorCodes.UpgradeRequired)
            {
                // Until the cluster has transactions, the counters start at 0 in each command.
            }
        }

        await SendAsync(statements).ConfigureAwait(false);
    }

    private async Task ReadAsync(List<TextStatement> statements)
    {
        ReadSnapshot? snapshot = statements.Exists(static statement => statement.IsQuery)
            ? await connection.Local.BeginReadAsync(blocks, cancellationToken).ConfigureAwait(false)
            : null;
        try
        {
            foreach (TextStatement statement in statements) Run(statement, writer: null, snapshot);
        }
        finally
        {
            if (snapshot is not null) connection.Local.EndRead(snapshot);
        }
    }

    private async Task SendAsync(List<TextStatement> statements)
    {
        var script = new ScriptBuilder();
        script.Add(statements, _findValue);
        script.ReturnCounters();
        List<object?>[] reply = await connection.Local.SendAsync(script.Build(), _timeout, blocks, cancellationToken).ConfigureAwait(false);
        script.UpdateCounters(reply, connection.Counters);
        AddChanges(ScriptBuilder.CountChanges(reply));
        _results.AddRange(statements.Where(static statement => statement.Role == StatementRole.IgnoredPragma).Select(connection.Pragmas.Run));
    }

    private Task<bool> RunInImplicitTransactionAsync(List<TextStatement> statements)
    {
        ConnectionCounters counters = connection.Counters;
        (int results, long lastRowid, long changes) = (_results.Count, counters.LastRowid, counters.Changes);
        return ImplicitTransaction.RunAsync(connection.Local, _timeout, Attempt, blocks, cancellationToken);

        bool Attempt(OpenTransaction writer)
        {
            (counters.LastRowid, counters.Changes) = (lastRowid, changes);
            _results.RemoveRange(results, _results.Count - results);
            bool areKeysOff = false;
            foreach (TextStatement statement in statements)
            {
                if (statement.Role == (areKeysOff ? StatementRole.ForeignKeysOn : StatementRole.ForeignKeysOff))
                {
                    areKeysOff = !areKeysOff;
                    _ = writer.Execute(areKeysOff ? TransactionRunner.KeysOff : TransactionRunner.KeysOn, [], counters, _limits, cancellationToken);
                }

                Run(statement, writer, snapshot: null);
            }

            return true;
        }
    }

    private void Run(TextStatement statement, OpenTransaction? writer, ReadSnapshot? snapshot)
    {
        if (statement.Role == StatementRole.IgnoredPragma)
        {
            _results.Add(connection.Pragmas.Run(statement));
        }
        else if (statement.Role is StatementRole.ForeignKeysOn or StatementRole.ForeignKeysOff)
        {
            // SQLite ignores this pragma inside a transaction too. An implicit transaction has already applied it.
            AddChanges(0);
        }
        else if (writer is not null)
        {
            var numbered = NumberedSql.From(statement.Sql);
            object?[] values = numbered.FindValues(_findValue);
            StatementResult result = writer.Execute(numbered.Sql, values, connection.Counters, _limits, cancellationToken);
            _results.Add(numbered.Names.Count == 0 ? result : result with { Columns = Array.ConvertAll(result.Columns, numbered.RestoreName) });
        }
        else
        {
            _results.Add(statement.IsQuery ? _limits?.Run(_ => Read(statement, snapshot!)) ?? Read(statement, snapshot!) : throw new SqliteException(
                "A transaction with IsolationLevel.Snapshot cannot write, because it does not hold the write lock. Begin it with another isolation level.",
                raw.SQLITE_READONLY));
        }
    }

    private StatementResult Read(TextStatement query, ReadSnapshot snapshot)
    {
        using var reader = QueryDataReader.Execute(query.Sql, command, snapshot.Connection);
        ResultColumn[] columns = reader.Columns;
        List<object?[]> rows = [];
        while (needsRows && reader.Read()) rows.Add(reader.ReadRow(_limits?.Memory));
        return new StatementResult(columns, rows, Changes: -1);
    }

    private void AddChanges(int count) => _results.Add(new StatementResult([], [], count));
}
