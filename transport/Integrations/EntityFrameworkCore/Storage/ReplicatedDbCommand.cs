using System.Data;
using System.Data.Common;
using DEngine.Sqlite;
using Microsoft.Data.Sqlite;

namespace DEngine.EntityFrameworkCore;

/// <summary>Runs a query on this node's replica, on the caller's thread, and sends any other SQL through the log.</summary>
internal sealed class ReplicatedDbCommand(ReplicatedDbConnection connection) : SqliteCommand
{
    private ReadSnapshot? _snapshot;

    protected override DbConnection? DbConnection
    {
        get => connection;
        set => throw new InvalidOperationException(ReplicatedConnection.NoConnection);
    }

    public override int ExecuteNonQuery() => WriteAsync(blocks: true, CancellationToken.None).GetAwaiter().GetResult();

    public override Task<int> ExecuteNonQueryAsync(CancellationToken cancellationToken) => WriteAsync(blocks: false, cancellationToken);

    public override object? ExecuteScalar() => ReadScalar(ExecuteDbDataReader(CommandBehavior.Default));

    public override async Task<object?> ExecuteScalarAsync(CancellationToken cancellationToken) =>
        ReadScalar(await QueryAsync(blocks: false, cancellationToken).ConfigureAwait(false));

    protected override DbDataReader ExecuteDbDataReader(CommandBehavior behavior) => QueryAsync(blocks: true, CancellationToken.None).GetAwaiter().GetResult();

    protected override Task<DbDataReader> ExecuteDbDataReaderAsync(CommandBehavior behavior, CancellationToken cancellationToken) =>
        QueryAsync(blocks: false, cancellationToken);

    /// <summary>EF Core may buffer a reader and close it early, but keeps the command until the query has ended. So the command owns the snapshot.</summary>
    protected override void Dispose(bool disposing)
    {
        base.Dispose(disposing);
        if (disposing) EndRead();
    }

    private static object? ReadScalar(DbDataReader reader)
    {
        using (reader) return reader.Read() ? reader.GetValue(0) : null;
    }

    private async Task<int> WriteAsync(bool blocks, CancellationToken cancellationToken)
    {
        var script = new ScriptBuilder();
        script.AddScript(CommandText, Parameters);
        if (script.LeavesForeignKeysOff)
            throw new InvalidOperationException(
                "PRAGMA foreign_keys lasts only for one call on a replicated database. Turn foreign keys off and on again in the same call of ExecuteSql.");
        StatementList list = script.Build();
        return list.Steps.Count == 0
            ? 0
            : ScriptBuilder.CountChanges(await connection.Session.SendAsync(list, blocks, cancellationToken).ConfigureAwait(false));
    }

    private async Task<DbDataReader> QueryAsync(bool blocks, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        EndRead();
        ReadSnapshot snapshot = _snapshot = await connection.Session.BeginReadAsync(blocks, cancellationToken).ConfigureAwait(false);
        snapshot.RegisterFunctionsFor(CommandText);
        Connection = snapshot.Connection;
        return QueryDataReader.Execute(this, snapshot.Connection);
    }

    private void EndRead()
    {
        if (_snapshot is not { } snapshot) return;
        _snapshot = null;
        Connection = null;
        connection.Session.EndRead(snapshot);
    }
}
