using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using DEngine.Protocol.Messages;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;

namespace DEngine.EntityFrameworkCore;

/// <summary>Gives a context a <see cref="DEngineConnection"/> from its data source. EF Core opens it and runs transactions on it as on any other.</summary>
internal sealed class DataSourceConnection(RelationalConnectionDependencies dependencies, ReplicatedOptionsExtension options)
    : RelationalConnection(dependencies)
{
    private const string NotForTools =
        "The EF Core tools do not start a node. Pass --connection with the running application's nodes, as in HOST:9081,database=NAME, or call "
        + "Database.MigrateAsync() in the application. To remove a migration that was never deployed, use `dotnet ef migrations remove --force`.";

    private readonly List<QueryCommand> _openQueries = [];
    private DEngineDataSource _source = options.Source;
    private ReadConsistency? _consistency = options.Consistency;

    /// <summary>The connection that has this context's consistency, and what it had before. A shared connection outlives the context.</summary>
    private (DEngineConnection Connection, ReadConsistency Consistency)? _toRestore;

    /// <summary>Gets the ADO.NET connection, or throws if an interceptor has replaced it with one to another database.</summary>
    public DEngineConnection Replicated => DatabaseChoice.Validate(DbConnection, _source);

    /// <summary>Gets or sets whether the next transaction is the one that EF Core's migrator begins. Migrations are atomic without it.</summary>
    public bool IgnoresNextTransaction { get; set; }

    /// <summary>Gets or sets whether EF Core is preparing a save that becomes one log entry, so that it needs only a <see cref="CollectingBatch"/>.</summary>
    public bool IsCollectingRows { get; set; }

    [AllowNull]
    public override DbConnection DbConnection
    {
        get
        {
            DbConnection current = base.DbConnection;
            if (_consistency is not { } consistency || current == _toRestore?.Connection || current is not DEngineConnection connection) return current;
            _toRestore = (connection, connection.Session.Consistency);
            connection.Session.Consistency = consistency;
            return current;
        }

        set => base.DbConnection = value;
    }

    public override string? ConnectionString
    {
        get => _source.ConnectionString;
        set
        {
            if (string.IsNullOrEmpty(value) || value == ConnectionString) return;
            DEngineDataSource source = DatabaseChoice.Reconnect(options.Source, value);
            SetDbConnection(value: null, contextOwnsConnection: true);
            _source = source;
        }
    }

    public void SetConsistency(ReadConsistency consistency)
    {
        _consistency = consistency;
        Replicated.Session.Consistency = consistency;
    }

    public override void SetDbConnection(DbConnection? value, bool contextOwnsConnection)
    {
        if (value is not null) DatabaseChoice.Validate(value, _source);
        (ReadConsistency?, DEngineDataSource) chosen = (_consistency, _source);
        base.SetDbConnection(value, contextOwnsConnection);
        (_consistency, _source) = chosen;
    }

    public override bool Open(bool errorsExpected = false)
    {
        EnsureUsable();
        return base.Open(errorsExpected);
    }

    public override Task<bool> OpenAsync(CancellationToken cancellationToken, bool errorsExpected = false)
    {
        EnsureUsable();
        return base.OpenAsync(cancellationToken, errorsExpected);
    }

    /// <summary>Opens the connection for an operation, which must call <see cref="CloseAsync(bool)"/>.</summary>
    /// <returns>False if it was already open.</returns>
    public Task<bool> OpenAsync(bool blocks, CancellationToken cancellationToken) => blocks ? Task.FromResult(Open()) : OpenAsync(cancellationToken);

    public Task CloseAsync(bool blocks) => blocks ? Task.FromResult(Close()) : CloseAsync();

    public override IDbContextTransaction BeginTransaction(IsolationLevel isolationLevel) =>
        TakeIgnoredTransaction() ?? base.BeginTransaction(isolationLevel);

    public override Task<IDbContextTransaction> BeginTransactionAsync(IsolationLevel isolationLevel, CancellationToken cancellationToken = default) =>
        TakeIgnoredTransaction() is { } ignored
            ? Task.FromResult<IDbContextTransaction>(ignored)
            : base.BeginTransactionAsync(isolationLevel, cancellationToken);

    public override IRelationalCommand RentCommand()
    {
        IRelationalCommand command = base.RentCommand();
        return command as QueryCommand ?? new QueryCommand(command, _openQueries);
    }

    public override void ReturnCommand(IRelationalCommand command)
    {
        (command as QueryCommand)?.End();
        base.ReturnCommand(command);
    }

    protected override DbConnection CreateDbConnection()
    {
        DEngineConnection connection = _source.CreateConnection();
        if (CommandTimeout is { } seconds) connection.DefaultTimeout = seconds;
        return connection;
    }

    protected override void ResetState(bool disposeDbConnection)
    {
        base.ResetState(disposeDbConnection || _source != options.Source);
        Forget();
    }

    protected override async ValueTask ResetStateAsync(bool disposeDbConnection)
    {
        await base.ResetStateAsync(disposeDbConnection || _source != options.Source).ConfigureAwait(false);
        Forget();
    }

    private void Forget()
    {
        if (_toRestore is var (connection, consistency)) connection.Session.Consistency = consistency;
        (_toRestore, _consistency, _source) = (null, options.Consistency, options.Source);
        _openQueries.Clear();
    }

    /// <summary>Every operation opens the connection first, so the EF Core tools never get to start the node.</summary>
    private void EnsureUsable() => _ = EF.IsDesignTime && _source.Remote is null ? throw new InvalidOperationException(NotForTools) : Replicated;

    private IgnoredTransaction? TakeIgnoredTransaction()
    {
        if (!IgnoresNextTransaction) return null;
        IgnoresNextTransaction = false;
        return new IgnoredTransaction();
    }

    private sealed class IgnoredTransaction : IDbContextTransaction
    {
        public Guid TransactionId => Guid.Empty;

        public void Commit()
        {
        }

        public Task CommitAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;

        public void Rollback() => throw new NotSupportedException("A migration of a replicated database is committed as soon as it has run.");

        public Task RollbackAsync(CancellationToken cancellationToken = default) => Task.Run(Rollback, cancellationToken);

        public void Dispose()
        {
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
