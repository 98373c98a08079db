using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using DEngine.Sqlite;
using Microsoft.Data.Sqlite;

namespace DEngine;

/// <summary>
/// An ADO.NET connection to a replicated SQLite database. It reads from a node's replica, and writes through the replicated log. Get one from a
/// <see cref="DEngineDataSource"/>, or from a connection string. Opening it is cheap. It is not thread-safe. See docs/guides/ado-net.md.
/// </summary>
public sealed class DEngineConnection : DbConnection
{
    internal const int DefaultTimeoutSeconds = 30;

    private static readonly StateChangeEventArgs Opened = new(ConnectionState.Closed, ConnectionState.Open);
    private static readonly StateChangeEventArgs Closed = new(ConnectionState.Open, ConnectionState.Closed);

    private ConnectionState _state;

    /// <summary>Initializes a connection for a program that has no node. Connections with the same string share a pool.</summary>
    /// <inheritdoc cref="DEngineDataSource.Create" path="/param|/exception"/>
    public DEngineConnection(string connectionString)
        : this(DEngineDataSource.Shared(connectionString))
    {
    }

    [SuppressMessage("Usage", "CA1816", Justification = "The base class has a finalizer, which has nothing to do here.")]
    internal DEngineConnection(DEngineDataSource source)
    {
        Source = source;
        Session = source.Remote is { } remote ? new RemoteSession(remote, this) { Consistency = remote.Consistency } : new LocalSession(source.Client!);
        GC.SuppressFinalize(this);
    }

    /// <summary>Gets the connection string of the data source, which chooses the database. Setting another one throws.</summary>
    [AllowNull]
    public override string ConnectionString
    {
        get => Source.ConnectionString;
        set
        {
            if (!string.IsNullOrEmpty(value) && value != ConnectionString) throw OtherDatabase("have a connection string");
        }
    }

    /// <summary>Gets the name of the replicated database.</summary>
    public override string Database => Source.Name;

    /// <summary>Gets the text "DEngine".</summary>
    public override string DataSource => "DEngine";

    /// <summary>Gets the version of the SQLite library of this process.</summary>
    public override string ServerVersion => new SqliteConnection().ServerVersion;

    /// <inheritdoc/>
    public override ConnectionState State => _state;

    /// <summary>
    /// Gets or sets how many seconds <c>BeginTransaction</c> waits for the write lock, or 0 for no limit. It is also the default of
    /// <see cref="DEngineCommand.CommandTimeout"/>. The default is 30.
    /// </summary>
    public int DefaultTimeout
    {
        get;
        set
        {
            ArgumentOutOfRangeException.ThrowIfNegative(value);
            field = value;
        }
    } = DefaultTimeoutSeconds;

    internal DEngineDataSource Source { get; }

    internal DatabaseSession Session { get; }

    /// <summary>Gets the session of a connection that is known to use this process's node.</summary>
    internal LocalSession Local => (LocalSession)Session;

    /// <summary>Gets the session if the connection uses another process, and otherwise null.</summary>
    internal RemoteSession? Remote => Session as RemoteSession;

    /// <summary>Gets the counters. They outlast <see cref="Close"/>, because Dapper and EF Core close a connection after each command.</summary>
    internal ConnectionCounters Counters { get; } = new();

    internal IgnoredPragmas Pragmas => field ??= new();

    /// <summary>Gets or sets the open transaction, which SQL text may have begun.</summary>
    internal DEngineTransaction? Transaction { get; set; }

    internal bool IsInTransaction => Transaction is not null;

    /// <summary>
    /// Gets or sets whether a text has failed between its own BEGIN and COMMIT. SQLite would leave that transaction open, so applications then send ROLLBACK.
    /// </summary>
    internal bool ExpectsRollback { get; set; }

    /// <summary>Gets or sets a callback for each new command. EF Core has no other way to reach a query's command before it runs.</summary>
    internal Action<DEngineCommand>? CommandCreated { get; set; }

    /// <summary>Gets the readers that are open.</summary>
    internal List<DbDataReader> Readers { get; } = [];

    /// <summary>
    /// Opens the connection. A remote one is taken from the pool, or connects. A local one does not contact its node, which the first command starts.
    /// </summary>
    /// <exception cref="InvalidOperationException">The caller is inside a <see cref="System.Transactions.TransactionScope"/>.</exception>
    /// <exception cref="DEngineException">No node has accepted a remote connection.</exception>
    public override void Open() => OpenAsync(blocks: true, CancellationToken.None).GetAwaiter().GetResult();

    /// <inheritdoc cref="Open"/>
    public override Task OpenAsync(CancellationToken cancellationToken) => OpenAsync(blocks: false, cancellationToken);

    /// <summary>Closes the connection and its readers, and rolls back its transaction.</summary>
    public override void Close()
    {
        if (_state == ConnectionState.Closed) return;
        _state = ConnectionState.Closed;
        Transaction?.End();
        while (Readers is [.., var reader]) reader.Close();
        Session.Close();
        OnStateChange(Closed);
    }

    /// <summary>Throws, because each database has its own data source.</summary>
    public override void ChangeDatabase(string databaseName) => throw OtherDatabase("change its database");

    /// <summary>Creates a command on this connection, in its current transaction.</summary>
    public new DEngineCommand CreateCommand()
    {
        var command = new DEngineCommand { Connection = this, Transaction = Transaction is { IsFromSql: false } ? Transaction : null };
        CommandCreated?.Invoke(command);
        return command;
    }

    /// <summary>Begins a serializable transaction. It waits for the database's write lock, and holds it until the transaction ends.</summary>
    /// <exception cref="SqliteException">The lock was not free within <see cref="DefaultTimeout"/> (<c>SQLITE_BUSY</c>).</exception>
    public new DEngineTransaction BeginTransaction() => BeginTransaction(IsolationLevel.Unspecified);

    /// <summary>Begins a transaction. Unless it is a snapshot, it waits for the database's write lock, and holds it until the transaction ends.</summary>
    /// <param name="isolationLevel"><see cref="IsolationLevel.Snapshot"/> reads one state, and cannot write. Every other level is serializable.</param>
    /// <inheritdoc cref="BeginTransaction()" path="/exception"/>
    public new DEngineTransaction BeginTransaction(IsolationLevel isolationLevel) =>
        BeginAsync(isolationLevel, blocks: true, CancellationToken.None).GetAwaiter().GetResult();

    internal static TimeSpan ToTimeout(int seconds) => seconds == 0 ? Timeout.InfiniteTimeSpan : TimeSpan.FromSeconds(seconds);

    internal static int ToSeconds(TimeSpan timeout) => timeout == Timeout.InfiniteTimeSpan ? 0 : (int)timeout.TotalSeconds;

    internal static InvalidOperationException NotOpen(string method) => new($"{method} needs an open connection. Call Open first.");

    internal async Task OpenAsync(bool blocks, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (_state == ConnectionState.Open) return;
        if (System.Transactions.Transaction.Current is not null)
        {
            throw new InvalidOperationException(
                "A replicated database does not support TransactionScope, so its changes would not be rolled back with the scope. Use BeginTransaction.");
        }

        if (Remote is { } remote) await remote.OpenAsync(blocks, cancellationToken).ConfigureAwait(false);
        _state = ConnectionState.Open;
        OnStateChange(Opened);
    }

    /// <inheritdoc/>
    protected override DbCommand CreateDbCommand() => CreateCommand();

    /// <inheritdoc/>
    protected override DbTransaction BeginDbTransaction(IsolationLevel isolationLevel) => BeginTransaction(isolationLevel);

    /// <inheritdoc/>
    protected override async ValueTask<DbTransaction> BeginDbTransactionAsync(IsolationLevel isolationLevel, CancellationToken cancellationToken) =>
        await BeginAsync(isolationLevel, blocks: false, cancellationToken).ConfigureAwait(false);

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing) Close();
        base.Dispose(disposing);
    }

    private Task<DEngineTransaction> BeginAsync(IsolationLevel isolationLevel, bool blocks, CancellationToken cancellationToken)
    {
        if (_state != ConnectionState.Open) throw NotOpen(nameof(BeginTransaction));
        if (Transaction is { IsFromSql: false })
            throw new InvalidOperationException("The connection already has a transaction, and transactions cannot be nested. Use a savepoint.");
        return DEngineTransaction.BeginAsync(this, isolationLevel, ToTimeout(DefaultTimeout), blocks, cancellationToken);
    }

    private InvalidOperationException OtherDatabase(string action) =>
        new($"The connection uses the replicated database \"{Database}\", so it cannot {action}. Use the data source of the database that you need.");
}
