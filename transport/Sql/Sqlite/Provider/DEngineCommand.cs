using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using DEngine.RemoteSql;
using DEngine.Sqlite;
using Microsoft.Data.Sqlite;

namespace DEngine;

/// <summary>
/// One or more SQL statements to run on a <see cref="DEngineConnection"/>. Parameters and values behave as in Microsoft.Data.Sqlite. Outside a transaction,
/// the statements of one command are atomic. See docs/guides/ado-net.md.
/// </summary>
public sealed class DEngineCommand : DbCommand
{
    private string _text = "";
    private DEngineConnection? _connection;
    private List<TextStatement>? _statements;
    private DbDataReader? _reader;
    private (LocalSession Session, ReadSnapshot Snapshot)? _read;
    private ReadSnapshot? _sharedSnapshot;

    /// <summary>What a remote connection has in place of the two snapshots.</summary>
    private RemoteCursor? _cursor, _sharedCursor;
    private int? _timeout;

    /// <summary>Initializes a command that has no connection yet.</summary>
    [SuppressMessage("Usage", "CA1816", Justification = "The base class has a finalizer, which has nothing to do here.")]
    public DEngineCommand() => GC.SuppressFinalize(this);

    /// <inheritdoc/>
    [AllowNull]
    public override string CommandText
    {
        get => _text;
        set
        {
            VerifyNoReader();
            (_text, _statements) = (value ?? "", null);
        }
    }

    /// <summary>
    /// Gets or sets how many seconds the command waits for the database's write lock, or 0 for no limit. The default is
    /// <see cref="DEngineConnection.DefaultTimeout"/>. As on SQLite, it does not limit how long a statement runs.
    /// </summary>
    public override int CommandTimeout
    {
        get => _timeout ?? _connection?.DefaultTimeout ?? DEngineConnection.DefaultTimeoutSeconds;
        set
        {
            ArgumentOutOfRangeException.ThrowIfNegative(value);
            _timeout = value;
        }
    }

    /// <summary>Gets or sets the type of the command. Only <see cref="CommandType.Text"/> is supported.</summary>
    public override CommandType CommandType
    {
        get => CommandType.Text;
        set
        {
            if (value != CommandType.Text) throw new ArgumentException($"The CommandType '{value}' is not supported.");
        }
    }

    /// <summary>Gets or sets the connection on which the command runs.</summary>
    public new DEngineConnection? Connection
    {
        get => _connection;
        set
        {
            VerifyNoReader();
            _connection = value;
        }
    }

    /// <summary>Gets or sets the transaction. It may be left null, because a command always runs in its connection's transaction.</summary>
    public new DEngineTransaction? Transaction { get; set; }

    /// <summary>Gets the parameters.</summary>
    public new SqliteParameterCollection Parameters { get; } = new ParameterCollection();

    /// <inheritdoc/>
    public override bool DesignTimeVisible { get; set; }

    /// <inheritdoc/>
    public override UpdateRowSource UpdatedRowSource { get; set; }

    /// <summary>
    /// Gets or sets whether a reader's snapshot lasts until the command is disposed of. EF Core may buffer a reader and close it early, but keeps the command
    /// until the query has ended.
    /// </summary>
    internal bool KeepsSnapshot { get; set; }

    internal bool HoldsSnapshot => _read is { Snapshot.IsOpen: true } || _cursor is { IsOpen: true };

    internal List<TextStatement> Statements => _statements ??= TextParser.Parse(CommandText);

    /// <inheritdoc/>
    protected override DbConnection? DbConnection
    {
        get => Connection;
        set => Connection = (DEngineConnection?)value;
    }

    /// <inheritdoc/>
    protected override DbTransaction? DbTransaction
    {
        get => Transaction;
        set => Transaction = (DEngineTransaction?)value;
    }

    /// <inheritdoc/>
    protected override DbParameterCollection DbParameterCollection => Parameters;

    /// <summary>
    /// On a remote connection, cancels the command if it is running. Otherwise it does nothing, as in Microsoft.Data.Sqlite, so pass a cancellation token.
    /// </summary>
    public override void Cancel() => _connection?.Remote?.Cancel(this);

    /// <summary>Only checks that the connection is open, because each execution can use another SQLite connection.</summary>
    public override void Prepare() => GetOpenConnection(nameof(Prepare));

    /// <summary>Creates a parameter, which you still have to add to <see cref="Parameters"/>.</summary>
    [SuppressMessage("Performance", "CA1822", Justification = "It hides an instance method of the base class.")]
    public new SqliteParameter CreateParameter() => new();

    /// <summary>Runs all statements, and returns the number of rows that they inserted, updated or deleted, or -1 if all of them are queries.</summary>
    public override int ExecuteNonQuery() => ExecuteNonQueryAsync(blocks: true, CancellationToken.None).GetAwaiter().GetResult();

    /// <inheritdoc cref="ExecuteNonQuery"/>
    public override Task<int> ExecuteNonQueryAsync(CancellationToken cancellationToken) => ExecuteNonQueryAsync(blocks: false, cancellationToken);

    /// <summary>Runs all statements, and returns the first value of the first result, or null if it has no rows.</summary>
    public override object? ExecuteScalar() => ExecuteScalarAsync(blocks: true, CancellationToken.None).GetAwaiter().GetResult();

    /// <inheritdoc cref="ExecuteScalar"/>
    public override Task<object?> ExecuteScalarAsync(CancellationToken cancellationToken) => ExecuteScalarAsync(blocks: false, cancellationToken);

    /// <summary>Makes the next query read the state that an earlier command still holds, even after a write or inside a transaction.</summary>
    internal void ShareSnapshotOf(DEngineCommand earlier) => (_sharedSnapshot, _sharedCursor) = (earlier._read?.Snapshot, earlier._cursor);

    internal async Task<int> ExecuteNonQueryAsync(bool blocks, CancellationToken cancellationToken)
    {
        (DEngineConnection connection, List<TextStatement> statements) = Start(nameof(ExecuteNonQuery), cancellationToken);
        if (connection.Remote is { } remote)
            return (await remote.ExecuteAsync(this, cursor: null, snapshotOf: null, blocks, cancellationToken).ConfigureAwait(false)).RecordsAffected;
        var execution = new TextExecution(connection, this, needsRows: false, blocks, cancellationToken);
        return BufferedDataReader.CountChanges(await execution.RunAsync(statements).ConfigureAwait(false));
    }

    internal async Task<DbDataReader> ExecuteReaderAsync(CommandBehavior behavior, string method, bool blocks, CancellationToken cancellationToken)
    {
        (DEngineConnection connection, List<TextStatement> statements) = Start(method, cancellationToken);
        if (connection.Remote is { } remote)
        {
            (RemoteCursor? snapshotOf, _sharedCursor, RemoteCursor cursor) = (_sharedCursor, null, remote.CreateCursor(this));
            SqlResponse first = await remote.ExecuteAsync(this, cursor, snapshotOf, blocks, cancellationToken).ConfigureAwait(false);
            return Track(new RemoteDataReader(_cursor = cursor, first, OnClosed));
        }

        ReadSnapshot? given = _sharedSnapshot is { IsOpen: true } ? _sharedSnapshot : connection.Transaction?.Snapshot;
        _sharedSnapshot = null;
        if (statements.Count == 0 || !statements.TrueForAll(static statement => statement.IsQuery) || (given is null && connection.IsInTransaction))
        {
            var execution = new TextExecution(connection, this, needsRows: true, blocks, cancellationToken);
            return Track(new BufferedDataReader(await execution.RunAsync(statements).ConfigureAwait(false), OnClosed));
        }

        ReadSnapshot snapshot = given?.Share() ?? await connection.Local.BeginReadAsync(blocks, cancellationToken).ConfigureAwait(false);
        _read = (connection.Local, snapshot);
        try
        {
            return Track(connection.Local.Limits?.Run(_ => QueryDataReader.Execute(CommandText, this, snapshot.Connection, OnClosed))
                ?? QueryDataReader.Execute(CommandText, this, snapshot.Connection, OnClosed));
        }
        catch
        {
            EndRead();
            throw;
        }

        DbDataReader Track(DbDataReader reader)
        {
            connection.Readers.Add(reader);
            return _reader = reader;
        }

        void OnClosed()
        {
            connection.Readers.Remove(_reader!);
            _reader = null;
            if (!KeepsSnapshot) EndRead();
            if (behavior.HasFlag(CommandBehavior.CloseConnection)) connection.Close();
        }
    }

    /// <inheritdoc/>
    protected override DbParameter CreateDbParameter() => CreateParameter();

    /// <inheritdoc/>
    protected override DbDataReader ExecuteDbDataReader(CommandBehavior behavior) =>
        ExecuteReaderAsync(behavior, nameof(ExecuteReader), blocks: true, CancellationToken.None).GetAwaiter().GetResult();

    /// <inheritdoc/>
    protected override Task<DbDataReader> ExecuteDbDataReaderAsync(CommandBehavior behavior, CancellationToken cancellationToken) =>
        ExecuteReaderAsync(behavior, nameof(ExecuteReader), blocks: false, cancellationToken);

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _reader?.Close();
            EndRead();
        }

        base.Dispose(disposing);
    }

    private async Task<object?> ExecuteScalarAsync(bool blocks, CancellationToken cancellationToken)
    {
        using DbDataReader reader = await ExecuteReaderAsync(CommandBehavior.Default, nameof(ExecuteScalar), blocks, cancellationToken).ConfigureAwait(false);
        return reader.Read() ? reader.GetValue(0) : null;
    }

    private (DEngineConnection Connection, List<TextStatement> Statements) Start(string method, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        VerifyNoReader();
        DEngineConnection connection = GetOpenConnection(method);
        if (Transaction is not null && Transaction != connection.Transaction)
            throw new InvalidOperationException("The command's transaction has ended, or belongs to another connection. Set its Transaction property again.");
        EndRead();
        return (connection, Statements);
    }

    private DEngineConnection GetOpenConnection(string method) => _connection is { State: ConnectionState.Open }
        ? _connection
        : throw DEngineConnection.NotOpen(method);

    private void VerifyNoReader()
    {
        if (_reader is not null) throw new InvalidOperationException("The command has an open data reader. Close the reader first, or use another command.");
    }

    private void EndRead()
    {
        _cursor?.Close();
        _cursor = null;
        if (_read is not var (session, snapshot)) return;
        _read = null;
        session.EndRead(snapshot);
    }

    /// <summary>Makes the collection constructible, because its base class has no public constructor.</summary>
    private sealed class ParameterCollection : SqliteParameterCollection;
}
