using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Transactions;
using DEngine.Sqlite;
using Microsoft.EntityFrameworkCore.Storage;
using IsolationLevel = System.Data.IsolationLevel;

namespace DEngine.EntityFrameworkCore;

/// <summary>
/// EF Core's view of a context's <see cref="DatabaseSession"/>. There is nothing to open, because each query gets its own connection, and each write goes
/// through the log. It rejects transactions, and access to the ADO.NET connection from outside EF Core.
/// </summary>
internal sealed class ReplicatedConnection : RelationalConnection
{
    public const string NoConnection = "A context on a replicated database has no ADO.NET connection for the application. Use SqlQuery, FromSql or "
        + "ExecuteSql. For Dapper or a data reader, inject IReplicated<EntityFrameworkDatabase>, and call its QueryAsync.";

    public const string NoTransactions = "A replicated database does not support explicit transactions or TransactionScope. Make all changes with one call "
        + "of SaveChanges or ExecuteSql, which is atomic, and protect what you have read with concurrency tokens.";

    private readonly ReplicatedOptionsExtension _options;
    private readonly ReplicatedDbConnection _connection;
    private int _openCount;

    public ReplicatedConnection(RelationalConnectionDependencies dependencies)
        : base(dependencies)
    {
        _options = dependencies.ContextOptions.FindExtension<ReplicatedOptionsExtension>()!;
        DatabaseChoice.Validate(dependencies.ContextOptions, _options.Client.Name);
        Session = new DatabaseSession(_options.Client, _options.Consistency);
        _connection = new ReplicatedDbConnection(Session);
    }

    public DatabaseSession Session { get; }

    /// <summary>Gets or sets whether the next transaction is the one that EF Core's migrator begins. Migrations are atomic without it.</summary>
    public bool IgnoresNextTransaction { get; set; }

    /// <summary>EF Core reads this property only during an operation. At any other time, the caller is <c>GetDbConnection</c>.</summary>
    [AllowNull]
    public override DbConnection DbConnection
    {
        get => _openCount > 0 || _connection.IsCreatingCommand || Session.IsMigrating ? _connection : throw new InvalidOperationException(NoConnection);
        set => throw new InvalidOperationException(NoConnection);
    }

    public override string? ConnectionString
    {
        get => null;
        set
        {
            if (!string.IsNullOrEmpty(value)) throw DatabaseChoice.Conflict(_options.Client.Name, "a connection string", "Do not call SetConnectionString.");
        }
    }

    /// <summary>Lets EF Core create a command, which the application cannot do.</summary>
    public DbCommand CreateCommand(Func<DbCommand> create)
    {
        _connection.IsCreatingCommand = true;
        try
        {
            return create();
        }
        finally
        {
            _connection.IsCreatingCommand = false;
        }
    }

    public DbCommand CreateCommand() => new ReplicatedDbCommand(_connection);

    public override void SetDbConnection(DbConnection? value, bool contextOwnsConnection) => throw new InvalidOperationException(NoConnection);

    public override bool Open(bool errorsExpected = false) =>
        Transaction.Current is null ? _openCount++ == 0 : throw new InvalidOperationException(NoTransactions);

    public override Task<bool> OpenAsync(CancellationToken cancellationToken, bool errorsExpected = false) => Task.FromResult(Open());

    public override bool Close() => _openCount > 0 && --_openCount == 0;

    public override Task<bool> CloseAsync() => Task.FromResult(Close());

    public override IDbContextTransaction BeginTransaction(IsolationLevel isolationLevel)
    {
        if (!IgnoresNextTransaction) throw new InvalidOperationException(NoTransactions);
        IgnoresNextTransaction = false;
        return new IgnoredTransaction();
    }

    public override Task<IDbContextTransaction> BeginTransactionAsync(IsolationLevel isolationLevel, CancellationToken cancellationToken = default) =>
        Task.FromResult(BeginTransaction(isolationLevel));

    public override IDbContextTransaction? UseTransaction(DbTransaction? transaction, Guid transactionId) =>
        transaction is null ? null : throw new InvalidOperationException(NoTransactions);

    public override Task<IDbContextTransaction?> UseTransactionAsync(
        DbTransaction? transaction, Guid transactionId, CancellationToken cancellationToken = default) => Task.FromResult(UseTransaction(transaction));

    public override void EnlistTransaction(Transaction? transaction)
    {
        if (transaction is not null) throw new InvalidOperationException(NoTransactions);
    }

    protected override DbConnection CreateDbConnection() => _connection;

    protected override void ResetState(bool disposeDbConnection)
    {
        Session.EndAllReads();
        (Session.Consistency, _openCount) = (_options.Consistency, 0);
        base.ResetState(disposeDbConnection);
    }

    protected override ValueTask ResetStateAsync(bool disposeDbConnection)
    {
        ResetState(disposeDbConnection);
        return ValueTask.CompletedTask;
    }

    private sealed class IgnoredTransaction : IDbContextTransaction
    {
        public Guid TransactionId => Guid.Empty;

        public void Commit()
        {
        }

        public Task CommitAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;

        public void Rollback() => throw new InvalidOperationException(NoTransactions);

        public Task RollbackAsync(CancellationToken cancellationToken = default) => throw new InvalidOperationException(NoTransactions);

        public void Dispose()
        {
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
