using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using DEngine.Sqlite;
using SQLitePCL;

namespace DEngine;

/// <summary>
/// A transaction on a replicated SQLite database. As on SQLite, one transaction writes at a time, so keep it short. Disposing of it without a commit rolls it
/// back. See docs/guides/ado-net.md.
/// </summary>
public sealed class DEngineTransaction : DbTransaction
{
    private readonly List<string> _savepoints = [];
    private DEngineConnection? _connection;
    private bool _wasRolledBackBySql;

    internal DEngineTransaction(DEngineConnection connection, IsolationLevel isolationLevel) =>
        (_connection, IsolationLevel) = (connection, isolationLevel == IsolationLevel.Snapshot ? isolationLevel : IsolationLevel.Serializable);

    /// <summary>Gets the connection, or null if the transaction has been committed or rolled back.</summary>
    public new DEngineConnection? Connection => _connection;

    /// <summary>Gets <see cref="IsolationLevel.Snapshot"/> if the transaction began with it, and otherwise <see cref="IsolationLevel.Serializable"/>.</summary>
    public override IsolationLevel IsolationLevel { get; }

    /// <summary>Gets true.</summary>
    public override bool SupportsSavepoints => true;

    /// <summary>Gets the holder of the write lock, or null if the transaction has a <see cref="Snapshot"/> instead, or is remote.</summary>
    internal OpenTransaction? Writer { get; private init; }

    internal ReadSnapshot? Snapshot { get; private init; }

    /// <summary>Gets or sets the statement that has begun the transaction, or null if the application has this object.</summary>
    internal StatementRole? BegunBy { get; set; }

    internal bool IsFromSql => BegunBy is not null;

    /// <inheritdoc/>
    protected override DbConnection? DbConnection => _connection;

    /// <summary>Commits the transaction, and returns when a majority of the nodes has stored it. If it throws, roll back.</summary>
    /// <exception cref="Microsoft.Data.Sqlite.SqliteException">Nothing was committed. After <c>SQLITE_BUSY</c>, run the whole transaction again.</exception>
    /// <exception cref="UnknownOutcomeException">The transaction may have been committed.</exception>
    public override void Commit() => CommitAsync(blocks: true, CancellationToken.None).GetAwaiter().GetResult();

    /// <inheritdoc cref="Commit"/>
    public override Task CommitAsync(CancellationToken cancellationToken = default) => CommitAsync(blocks: false, cancellationToken);

    /// <summary>Discards the transaction's changes, and releases the write lock. It does not wait for the cluster.</summary>
    public override void Rollback()
    {
        if (!_wasRolledBackBySql) VerifyActive();
        End();
    }

    /// <inheritdoc/>
    public override void Save(string savepointName) => UseSavepoint(StatementRole.Savepoint, savepointName);

    /// <inheritdoc/>
    public override Task SaveAsync(string savepointName, CancellationToken cancellationToken = default) =>
        UseSavepointAsync(StatementRole.Savepoint, savepointName, blocks: false, cancellationToken);

    /// <inheritdoc/>
    public override void Rollback(string savepointName) => UseSavepoint(StatementRole.RollbackTo, savepointName);

    /// <inheritdoc/>
    public override Task RollbackAsync(string savepointName, CancellationToken cancellationToken = default) =>
        UseSavepointAsync(StatementRole.RollbackTo, savepointName, blocks: false, cancellationToken);

    /// <inheritdoc/>
    public override void Release(string savepointName) => UseSavepoint(StatementRole.Release, savepointName);

    /// <inheritdoc/>
    public override Task ReleaseAsync(string savepointName, CancellationToken cancellationToken = default) =>
        UseSavepointAsync(StatementRole.Release, savepointName, blocks: false, cancellationToken);

    internal static async Task<DEngineTransaction> BeginAsync(
        DEngineConnection connection, IsolationLevel isolationLevel, TimeSpan timeout, bool blocks, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (connection.IsInTransaction) throw ProviderErrors.Create(raw.SQLITE_ERROR, "cannot start a transaction within a transaction");
        if (connection.Remote is { } remote)
        {
            await remote.ControlAsync(new(StatementRole.Begin, "BEGIN"), blocks, cancellationToken, isolationLevel).ConfigureAwait(false);
            return connection.Transaction = new(connection, isolationLevel);
        }

        LocalSession session = connection.Local;
        session.EndSharing();
        connection.ExpectsRollback = false;
        return connection.Transaction = isolationLevel == IsolationLevel.Snapshot || session.IsReadOnly
            ? new(connection, IsolationLevel.Snapshot) { Snapshot = await session.BeginReadAsync(blocks, cancellationToken).ConfigureAwait(false) }
            : new(connection, isolationLevel) { Writer = await session.Client.BeginAsync(timeout, blocks, cancellationToken).ConfigureAwait(false) };
    }

    /// <summary>
    /// After a failure, the transaction stays on its connection. Otherwise, an application that has missed the error would write outside a transaction.
    /// </summary>
    internal async Task CommitAsync(bool blocks, CancellationToken cancellationToken)
    {
        VerifyActive();
        cancellationToken.ThrowIfCancellationRequested();
        if (Writer is not null)
            await _connection.Local.Client.CommitAsync(Writer, blocks, cancellationToken).ConfigureAwait(false);
        else if (_connection.Remote is { } remote && IsolationLevel != IsolationLevel.Snapshot)
            await remote.ControlAsync(new(StatementRole.Commit, "COMMIT"), blocks, cancellationToken).ConfigureAwait(false);
        End();
    }

    /// <summary>Returns whether releasing a savepoint means a commit, because that savepoint has begun the transaction.</summary>
    internal bool IsBegunBy(string savepointName) => BegunBy == StatementRole.Savepoint && FindSavepoint(savepointName) == 0;

    internal void RollBackBySql()
    {
        _wasRolledBackBySql = true;
        End();
    }

    /// <summary>Leaves the connection, and rolls back unless the transaction has been committed.</summary>
    internal void End()
    {
        if (_connection is not { } connection) return;
        (_connection, connection.Transaction) = (null, null);
        Writer?.RollBack();
        if (Snapshot is not null) connection.Local.EndRead(Snapshot);
        if (connection.Remote is { } remote) remote.RollBack();
        else connection.Local.EndSharing();
    }

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing) End();
        base.Dispose(disposing);
    }

    private void UseSavepoint(StatementRole action, string savepointName) =>
        UseSavepointAsync(action, savepointName, blocks: true, CancellationToken.None).GetAwaiter().GetResult();

    private async Task UseSavepointAsync(StatementRole action, string savepointName, bool blocks, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(savepointName);
        cancellationToken.ThrowIfCancellationRequested();
        VerifyActive();
        if (_connection.Remote is { } remote)
        {
            string verb = action switch { StatementRole.Savepoint => "SAVEPOINT", StatementRole.Release => "RELEASE", _ => "ROLLBACK TO" };
            await remote.ControlAsync(new(action, $"{verb} {SqlText.Quote(savepointName)}"), blocks, cancellationToken).ConfigureAwait(false);
        }
        else if (action == StatementRole.Savepoint)
        {
            Writer?.Save(savepointName);
            _savepoints.Add(savepointName);
        }
        else if (action == StatementRole.Release)
        {
            Writer?.Release(savepointName);
            KeepSavepoints(FindSavepoint(savepointName));
        }
        else
        {
            Writer?.RollBackTo(savepointName);
            KeepSavepoints(FindSavepoint(savepointName) + 1);
        }
    }

    [MemberNotNull(nameof(_connection))]
    private void VerifyActive()
    {
        if (_connection is null) throw new InvalidOperationException("The transaction has been committed or rolled back, and is no longer usable.");
    }

    private int FindSavepoint(string name) =>
        _savepoints.FindLastIndex(other => other.Equals(name, StringComparison.OrdinalIgnoreCase)) is >= 0 and var position ? position
            : throw ProviderErrors.Create(raw.SQLITE_ERROR, $"no such savepoint: {name}");

    private void KeepSavepoints(int count) => _savepoints.RemoveRange(count, _savepoints.Count - count);
}
