using System.Data;
using DEngine.Connection;
using DEngine.RemoteSql;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>The reads and writes of a connection to another process, whose node runs them on a local connection.</summary>
/// <remarks>
/// A request moves to another node only if it has had no effect, and depends on no transaction or cursor. So a write is never applied twice, and the rest of
/// a lost transaction never runs outside it.
/// </remarks>
internal sealed class RemoteSession(RemoteDatabase database, DEngineConnection connection) : DatabaseSession
{
    private readonly HashSet<RemoteCursor> _cursors = [];
    private volatile SqlChannel? _channel;
    private volatile DEngineCommand? _running;
    private int _lastCursor;
    private bool _isBusy, _nodeHasTransaction, _holdsSeedingLock;

    /// <summary>How the connection's transaction was lost. Every statement fails with it until the application rolls back.</summary>
    private Exception? _transactionLoss;

    public bool HoldsSeedingLock => _holdsSeedingLock && _channel is { IsClosed: false };

    public async ValueTask OpenAsync(bool blocks, CancellationToken cancellationToken)
    {
        await database.EnterAsync(blocks, cancellationToken).ConfigureAwait(false);
        try
        {
            _channel = database.TakeIdle() ?? await new NodeSearch(database).ConnectAsync(blocks, cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            database.Leave(channel: null);
            throw;
        }
    }

    public override void Close()
    {
        foreach (RemoteCursor cursor in _cursors.ToArray()) Close(cursor);

        // If the application closes the connection while it runs a command, that command's response must not reach the channel's next user.
        if (_holdsSeedingLock || _nodeHasTransaction || _isBusy) Drop();
        database.Leave(_channel);
        _channel = null;
    }

    public RemoteCursor CreateCursor(DEngineCommand command) => new(this, command, _lastCursor = (_lastCursor % int.MaxValue) + 1);

    public bool HasOpen(RemoteCursor cursor) => _cursors.Contains(cursor);

    public void Close(RemoteCursor cursor)
    {
        if (_cursors.Remove(cursor)) Post(new SqlRequest.CloseCursor(cursor.Id));
    }

    public void RollBack()
    {
        if (_nodeHasTransaction) Post(new SqlRequest.RollBack());
        (_nodeHasTransaction, _transactionLoss) = (false, null);
    }

    /// <summary>Cancels a command if it is running. Any thread can call it.</summary>
    public void Cancel(DEngineCommand command)
    {
        if (_running == command) _channel?.Cancel();
    }

    /// <summary>Runs a command, and returns its first batch.</summary>
    /// <param name="command">The command.</param>
    /// <param name="cursor">Receives the results, or is null if the caller needs no rows.</param>
    /// <param name="snapshotOf">The cursor whose snapshot a query must read, or null for none.</param>
    /// <param name="blocks">Whether the caller is synchronous.</param>
    /// <param name="cancellationToken">Cancels the command on the node.</param>
    public async ValueTask<SqlResponse> ExecuteAsync(
        DEngineCommand command, RemoteCursor? cursor, RemoteCursor? snapshotOf, bool blocks, CancellationToken cancellationToken)
    {
        if (snapshotOf?.Loss is { } loss) throw loss;
        if (_transactionLoss is not null && command.Statements is [{ Role: StatementRole.Rollback }])
        {
            connection.Transaction!.RollBackBySql();
            return new SqlResponse { RecordsAffected = 0 };
        }

        SqlRequest.Execute request = CreateRequest(command.CommandText, ParametersOf(command), command.CommandTimeout) with
        {
            Cursor = cursor?.Id ?? 0,
            SnapshotOf = snapshotOf is { IsOpen: true } ? snapshotOf.Id : 0,
        };
        SqlResponse response = await RequestAsync(request, MayCommit(command.Statements), command, blocks, cancellationToken).ConfigureAwait(false);
        if (response.KeepsCursor) _cursors.Add(cursor!);

        // SQL text can begin and end transactions.
        if (_nodeHasTransaction) connection.Transaction ??= new(connection, IsolationLevel.Serializable) { BegunBy = StatementRole.Begin };
        else connection.Transaction?.RollBackBySql();
        return response is { Failure: { } failure, Rows: [] } ? throw failure.ToException(cancellationToken) : response;
    }

    /// <summary>Runs a statement for a method of <see cref="DEngineTransaction"/>.</summary>
    public async ValueTask ControlAsync(TextStatement statement, bool blocks, CancellationToken cancellationToken, IsolationLevel level = default)
    {
        SqlRequest.Execute request = CreateRequest(statement.Sql, [], connection.DefaultTimeout);
        if (level == IsolationLevel.Snapshot) request = request with { IsReadOnly = true };
        _ = await SucceedAsync(request, mayCommit: statement.Role == StatementRole.Commit, blocks, cancellationToken).ConfigureAwait(false);
    }

    public async ValueTask<SqlResponse> FetchAsync(RemoteCursor cursor, bool movesToNextResult, bool blocks, CancellationToken cancellationToken)
    {
        if (cursor.Loss is { } loss) throw loss;
        var request = new SqlRequest.Fetch(cursor.Id, movesToNextResult);
        SqlResponse response = await RequestAsync(request, mayCommit: false, cursor.Command, blocks, cancellationToken).ConfigureAwait(false);
        if (!response.KeepsCursor) _cursors.Remove(cursor);
        return response;
    }

    public override async ValueTask<List<object?>[]> SendAsync(StatementList list, TimeSpan lockTimeout, bool blocks, CancellationToken cancellationToken)
    {
        var request = new SqlRequest.Propose(StatementCommandType.Write(list), DEngineConnection.ToSeconds(lockTimeout));
        return SeriesJson.Read((await SucceedAsync(request, mayCommit: true, blocks, cancellationToken).ConfigureAwait(false)).Reply);
    }

    /// <summary>Waits for the lock of EF Core's seeders, and holds it until the connection is closed.</summary>
    public async ValueTask LockSeedingAsync(bool blocks, CancellationToken cancellationToken)
    {
        _ = await SucceedAsync(new SqlRequest.LockSeeding(), mayCommit: false, blocks, cancellationToken).ConfigureAwait(false);
        _holdsSeedingLock = true;
    }

    /// <summary>Converts only the parameters that the text uses, because Microsoft.Data.Sqlite ignores the others.</summary>
    private static List<(string Name, object? Value)> ParametersOf(DEngineCommand command)
    {
        if (command.Parameters.Count == 0) return [];
        Func<string, object?> findValue = StatementListBuilder.ValuesOf(command.Parameters);
        IEnumerable<SqlToken> used = SqlTokenizer.Read(command.CommandText).Where(static token => token.Kind == TokenKind.Parameter);
        return [.. used.Select(static token => token.Value).Distinct().Select(name => (name, findValue(name)))];
    }

    private SqlRequest.Execute CreateRequest(string sql, List<(string, object?)> parameters, int lockTimeoutSeconds) => new(sql, parameters)
    {
        Consistency = IsMigrating ? DEngine.Consistency.Linearizable : Consistency,
        IsReadOnly = database.IsReadOnly,
        LockTimeoutSeconds = lockTimeoutSeconds,
        Counters = (connection.Counters.LastRowid, connection.Counters.Changes),
    };

    /// <summary>Releasing a savepoint commits a transaction that the savepoint has begun, and a write after a rollback commits by itself.</summary>
    private bool MayCommit(List<TextStatement> statements)
    {
        bool isInTransaction = connection.IsInTransaction;
        foreach (StatementRole role in statements.Select(static statement => statement.Role))
        {
            bool ends = role == StatementRole.Commit || (role == StatementRole.Release && connection.Transaction is not { IsFromSql: false });
            if (isInTransaction ? ends : role == StatementRole.Write) return !database.IsReadOnly;
            isInTransaction = role is StatementRole.Begin or StatementRole.Savepoint || (isInTransaction && role != StatementRole.Rollback);
        }

        return false;
    }

    private async ValueTask<SqlResponse> SucceedAsync(SqlRequest request, bool mayCommit, bool blocks, CancellationToken cancellationToken)
    {
        SqlResponse response = await RequestAsync(request, mayCommit, command: null, blocks, cancellationToken).ConfigureAwait(false);
        return response.Failure is { } failure ? throw failure.ToException(cancellationToken) : response;
    }

    private async ValueTask<SqlResponse> RequestAsync(
        SqlRequest request, bool mayCommit, DEngineCommand? command, bool blocks, CancellationToken cancellationToken)
    {
        if (_transactionLoss is not null) throw _transactionLoss;
        if (_isBusy) throw new InvalidOperationException("The connection is already running a command. Await each command, or use a connection for each.");
        (_isBusy, _running) = (true, command);
        try
        {
            SqlResponse response = await ExchangeAsync(request, mayCommit, blocks, cancellationToken).ConfigureAwait(false);
            if (response.State is { } state) _nodeHasTransaction = state.IsInTransaction;
            if (response.State is { } after && request is SqlRequest.Execute)
                (connection.Counters.LastRowid, connection.Counters.Changes) = (after.LastRowid, after.Changes);
            return response;
        }
        finally
        {
            (_isBusy, _running) = (false, null);
        }
    }

    private async ValueTask<SqlResponse> ExchangeAsync(SqlRequest request, bool mayCommit, bool blocks, CancellationToken cancellationToken)
    {
        bool isBoundToNode = _nodeHasTransaction || _cursors.Count > 0;
        for (NodeSearch? search = null; ;)
        {
            cancellationToken.ThrowIfCancellationRequested();

            // Checking first keeps a node that has stopped since the last request from making the outcome of this one unknown.
            if (mayCommit && _channel is { IsClosed: true } closed)
            {
                if (isBoundToNode) throw Lose(closed, "the node has closed it", isUnknown: false);
                Drop();
            }

            SqlChannel channel = _channel ??= await (search ??= new(database)).ConnectAsync(blocks, cancellationToken).ConfigureAwait(false);
            Exception problem;
            try
            {
                SqlResponse response = await channel.RequestAsync(request, blocks, cancellationToken).ConfigureAwait(false);
                bool canMove = !isBoundToNode && response is { Failure.IsUnavailable: true, Rows: [], State.IsInTransaction: false };
                if (!response.IsClosing && !canMove) return response;
                problem = response.Failure!.ToEngineException();
                if (isBoundToNode) throw Lose(channel, problem.Message, isUnknown: false);
            }
            catch (Exception error) when (TcpSockets.IsConnectionGone(error))
            {
                problem = error;
                if (isBoundToNode || mayCommit || connection.State != ConnectionState.Open) throw Lose(channel, TcpSockets.ReasonOf(error), mayCommit);
            }
            catch (OutOfMemoryException error)
            {
                // The rest of the response is still in the socket.
                throw Lose(channel, error.Message, mayCommit);
            }

            Drop();
            (search ??= new(database)).OnFailed(channel.Node, problem);
        }
    }

    /// <summary>Handles the loss of a channel whose request cannot move to another node.</summary>
    /// <returns>The exception for that request.</returns>
    private Exception Lose(SqlChannel channel, string reason, bool isUnknown)
    {
        string lost = $"The connection to {channel.Node} was lost: {reason.TrimEnd('.')}.";
        var unread = new NotReadyException($"{lost} Its open queries have ended, so run them again. The last command had no effect.");
        foreach (RemoteCursor cursor in _cursors) cursor.Loss = unread;
        Exception error = isUnknown ? new UnknownOutcomeException($"{lost} The changes may have been committed. Check the data before you retry.")
            : !_nodeHasTransaction ? unread
            : new SqliteException($"{lost} The transaction was rolled back. Nothing was written, and it is safe to retry.", raw.SQLITE_BUSY);
        if (_nodeHasTransaction && connection.IsInTransaction) _transactionLoss = error;
        database.OnFailed(channel.Node);
        Drop();
        return error;
    }

    private void Post(SqlRequest request)
    {
        // The node would take any message during a request for a cancellation, and a pooled channel must have nothing left open.
        if (_isBusy) _channel?.Dispose();
        else if (request is SqlRequest.CloseCursor) _channel?.PostSoon(request);
        else _channel?.Post(request);
    }

    private void Drop()
    {
        _channel?.Dispose();
        _cursors.Clear();
        (_channel, _nodeHasTransaction, _holdsSeedingLock) = (null, false, false);
    }
}
