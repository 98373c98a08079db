using System.Data;
using System.Data.Common;
using DEngine.RemoteSql;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>Runs a remote caller's requests on an ordinary local connection, after checking its permissions.</summary>
internal sealed class SqlExecutor : ISqlExecutor
{
    private const int CursorsMax = 32;

    private readonly DEngineConnection _connection;
    private readonly SqlPermissions _permissions;
    private readonly CallerLimits _limits;
    private readonly Dictionary<int, ServedCursor> _cursors = [];
    private readonly ServedExport _export;
    private KeyLock? _seeding;

    private SqlExecutor(DatabaseClient client, SqlPermissions permissions, CallerLimits limits)
    {
        (_connection, _permissions, _limits) = (client.Source.CreateConnection(), permissions, limits);
        _connection.Local.Limits = limits;
        _export = new ServedExport(client, limits.TimeLimit);
    }

    /// <exception cref="InvalidOperationException">The options are invalid.</exception>
    public static SqlEndpoint CreateEndpoint(DatabaseClient client, ReplicatedDatabase database, RemoteSqlOptions options)
    {
        (RemoteSqlAccess access, TimeSpan timeLimit) = (options.Access, options.TimeLimit);
        string? problem = !Enum.IsDefined(access) ? $"Access is {access}, which is not a value of {nameof(RemoteSqlAccess)}"
            : timeLimit < TimeSpan.FromMilliseconds(1) || timeLimit > TimeSpan.FromDays(1) ? $"TimeLimit is {timeLimit}, and must be from 1 ms to 1 day"
            : access == RemoteSqlAccess.ReadWrite && database is not EntityFrameworkDatabase ? "only its typed commands can write, so set Access to Read"
            : null;
        return problem is not null
            ? throw new InvalidOperationException($"The {nameof(RemoteSqlOptions)} of the database \"{client.Name}\" are invalid: {problem}.")
            : new SqlEndpoint(
                AllowsUsers: access != RemoteSqlAccess.AdministratorsRead, AllowsWrites: access == RemoteSqlAccess.ReadWrite,
                (permissions, memory) => new SqlExecutor(client, permissions, new CallerLimits(timeLimit, memory, permissions.Origin)));
    }

    public SqlResponse Run(SqlRequest request, CancellationToken cancellationToken)
    {
        (_limits.Request, _limits.Spent) = (cancellationToken, TimeSpan.Zero);
        if (request is SqlRequest.Execute { Counters: var counters }) (_connection.Counters.LastRowid, _connection.Counters.Changes) = counters;
        SqlResponse response;
        try
        {
            _connection.Open();
            if (request.HasResponse) _permissions.DemandRead();
            response = Dispatch(request, cancellationToken);
        }
        catch (Exception error) when (SqlFailures.Of(error) is { } failure)
        {
            response = new SqlResponse { Failure = failure };
        }

        // The client treats a cursor as closed unless the response keeps it, whatever has failed.
        if (!response.KeepsCursor && CursorOf(request) is { } id && _cursors.Remove(id, out ServedCursor? ended)) ended.Dispose();
        return response with { State = new(_connection.IsInTransaction, _connection.Counters.LastRowid, _connection.Counters.Changes) };
    }

    public void Tick()
    {
        _limits.Tick();
        _export.Tick();
    }

    public void Dispose()
    {
        _connection.Transaction?.End();
        foreach (ServedCursor cursor in _cursors.Values) cursor.Dispose();
        _connection.Dispose();
        _export.Dispose();
        _ = _seeding?.DisposeAsync().AsTask();
    }

    private static int? CursorOf(SqlRequest request) => request switch
    {
        SqlRequest.Execute execute => execute.Cursor,
        SqlRequest.Fetch fetch => fetch.Cursor,
        SqlRequest.CloseCursor close => close.Cursor,
        _ => null,
    };

    private SqlResponse Dispatch(SqlRequest request, CancellationToken cancellationToken)
    {
        switch (request)
        {
            case SqlRequest.Execute execute:
                return Execute(execute, cancellationToken);
            case SqlRequest.Fetch fetch:
                return Find(fetch.Cursor).Fetch(fetch.MovesToNextResult);
            case SqlRequest.Propose propose:
                return Propose(propose, cancellationToken);
            case SqlRequest.Export export:
                _permissions.DemandExport();
                return new SqlResponse { Reply = _export.ReadNext(export.Consistency, cancellationToken) };
            case SqlRequest.LockSeeding:
                _permissions.DemandWrite(changesSchema: false);
                _seeding ??= _connection.Local.Client.LockSeedingAsync(cancellationToken).AsTask().GetAwaiter().GetResult();
                break;
            case SqlRequest.RollBack:
                _connection.Transaction?.End();
                break;
        }

        return new SqlResponse();
    }

    private ServedCursor Find(int id) => _cursors.GetValueOrDefault(id) ?? throw new InvalidOperationException("The data reader is closed.");

    private SqlResponse Execute(SqlRequest.Execute request, CancellationToken cancellationToken)
    {
        if (request.Cursor != 0 && (_cursors.Count == CursorsMax || _cursors.ContainsKey(request.Cursor)))
            throw new InvalidOperationException($"A remote connection can have at most {CursorsMax} open data readers. Dispose of those that you have read.");
        DEngineCommand? command = _connection.CreateCommand();
        try
        {
            (command.CommandText, command.CommandTimeout) = (request.Sql, request.LockTimeoutSeconds);
            foreach ((string name, object? value) in request.Parameters) command.Parameters.AddWithValue(name, value ?? DBNull.Value);
            Authorize(command.Statements, request.IsReadOnly, cancellationToken);
            if (_connection.Session.Consistency != request.Consistency) _connection.Session.Consistency = request.Consistency;
            if (request.Cursor == 0)
                return new SqlResponse { RecordsAffected = command.ExecuteNonQueryAsync(blocks: true, cancellationToken).GetAwaiter().GetResult() };

            if (request.SnapshotOf != 0) command.ShareSnapshotOf(Find(request.SnapshotOf).Command);
            DbDataReader reader = command.ExecuteReaderAsync(CommandBehavior.Default, nameof(Execute), blocks: true, cancellationToken)
                .GetAwaiter().GetResult();

            // A command that has written has been authorized with current permissions, and must not be reported as rejected.
            if (!command.Statements.Exists(static statement => statement.Role is StatementRole.Write or StatementRole.Commit or StatementRole.Release))
                _permissions.DemandRead();
            ServedCursor cursor = _cursors[request.Cursor] = new ServedCursor(command, reader, _limits);
            command = null;
            return cursor.Fetch(movesToNextResult: false);
        }
        finally
        {
            command?.Dispose();
        }
    }

    /// <summary>Checks all statements before the first one runs. A query has a read-only connection, even if it is wrongly classified.</summary>
    private void Authorize(List<TextStatement> statements, bool isReadOnly, CancellationToken cancellationToken)
    {
        List<TextStatement> writes = statements.FindAll(static statement => statement.Role is StatementRole.Write or StatementRole.ForeignKeysOff);
        if (isReadOnly && writes.Count > 0) throw ProviderErrors.Create(raw.SQLITE_READONLY, "attempt to write a readonly database");

        bool mayBegin = statements.Exists(static statement => statement.Role is StatementRole.Begin or StatementRole.Savepoint);
        if (!isReadOnly && !_connection.IsInTransaction && (mayBegin || writes.Count > 0)) _permissions.CatchUp(cancellationToken);
        _connection.Local.IsReadOnly = mayBegin && (isReadOnly || !_permissions.MayWrite());
        if (writes.Count > 0)
        {
            bool changesSchema = writes.Exists(static statement => statement.ChangesSchema || !statement.ChangesRows);
            AuthorizeWrite(writes.Select(static statement => statement.Sql), changesSchema, cancellationToken);
        }
        else if (_connection.Transaction?.Writer is not null && statements.Exists(static statement => statement.Role != StatementRole.Rollback))
        {
            _permissions.DemandWrite(changesSchema: false);
        }
    }

    /// <summary>Records each distinct statement, so that a long command cannot hide one of them from the audit log.</summary>
    private void AuthorizeWrite(IEnumerable<string> statements, bool changesSchema, CancellationToken cancellationToken)
    {
        _permissions.DemandWrite(changesSchema);
        foreach (string sql in statements.Select(static sql => SqlText.WithoutValues(sql, isUnchecked: true)).Where(static sql => sql.Length > 0).Distinct())
            _permissions.Audit(sql, changesSchema, cancellationToken);
    }

    /// <summary>
    /// Runs a save or a migration of EF Core. A migration becomes one log entry, like the application's own, because it may take longer than the time limit.
    /// </summary>
    private SqlResponse Propose(SqlRequest.Propose request, CancellationToken cancellationToken)
    {
        if (_connection.IsInTransaction) throw new InvalidOperationException("A command of its own cannot be proposed inside a transaction.");
        StatementList list = StatementCommandType.ReadList(request.Command);
        _permissions.CatchUp(cancellationToken);
        AuthorizeWrite(list.Statements.Select(static statement => statement.Sql), list.Kind == ListKind.Schema, cancellationToken);
        TimeSpan lockTimeout = DEngineConnection.ToTimeout(request.LockTimeoutSeconds);
        Task<List<object?>[]> running = list.Kind == ListKind.Schema
            ? _connection.Local.SendAsync(list, lockTimeout, blocks: true, cancellationToken).AsTask()
            : ImplicitTransaction.RunAsync(
                _connection.Local, lockTimeout, writer => new RemoteSave(list, writer, _limits).Run(), blocks: true, cancellationToken);
        return new SqlResponse { Reply = SeriesJson.Write(running.GetAwaiter().GetResult()) };
    }
}
