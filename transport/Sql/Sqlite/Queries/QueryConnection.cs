using System.Data;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// The connection that one query sees. It borrows a <see cref="ReadConnection"/>, stays in one read transaction, and cannot be opened again once it is
/// closed. A reference that outlives the query therefore cannot reach a later one.
/// </summary>
/// <param name="file">The database.</param>
/// <param name="isForProvider">Whether ADO.NET's commands use it. It then needs no connection string, because the application never sees it.</param>
internal sealed class QueryConnection(DatabaseFile file, bool isForProvider = false) : SqliteConnection(isForProvider ? null : file.Pool.ConnectionString)
{
    private static readonly StateChangeEventArgs Closed = new(ConnectionState.Open, ConnectionState.Closed);

    /// <summary>Keeps another thread from interrupting a connection that has been returned to the pool.</summary>
    private readonly Lock _closing = new();
    private volatile ReadConnection? _borrowed;
    private bool _hasExtensions;

    public DatabaseFile File => file;

    /// <summary>Gets the prepared queries of an open connection that ADO.NET's commands use.</summary>
    public PreparedQueries Queries => _borrowed?.Queries ?? throw new InvalidOperationException("The query has ended, and its connection is closed.");

    public override sqlite3? Handle => _borrowed?.Handle;

    public override ConnectionState State => _borrowed is null ? ConnectionState.Closed : ConnectionState.Open;

    /// <summary>Gets whether the query was stopped so that the write-ahead log can be truncated.</summary>
    public bool IsAborted
    {
        get => Volatile.Read(ref field);
        private set => Volatile.Write(ref field, value);
    }

    /// <summary>Gets or sets whether the ADO.NET connection that runs the query has written since it began. Any thread can read it.</summary>
    public bool HasCallerWritten
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>Opens the connection, and fixes its view of the database.</summary>
    /// <returns>False if the first migration has not run yet.</returns>
    public bool Begin() => (_borrowed = file.Pool.Rent(isForProvider)).HasSchema;

    /// <inheritdoc cref="ReadConnection.Counters"/>
    public void UseCounters(ConnectionCounters counters) => _borrowed?.Counters = counters;

    /// <inheritdoc cref="ReadConnection.Limits"/>
    public void UseLimits(CallerLimits limits) => _borrowed?.Limits = limits;

    public override void Open()
    {
        if (State != ConnectionState.Open)
            throw new InvalidOperationException(
                "The query has ended, and its connection is closed. Read all results inside QueryAsync, for example with ToList.");
    }

    public override void Close()
    {
        // A data reader with CommandBehavior.CloseConnection calls this method again while it is being disposed of.
        ConnectionCleanup.DisposeCommands(this);
        ReadConnection? borrowed;
        lock (_closing) (borrowed, _borrowed) = (_borrowed, null);
        if (borrowed is not null) file.Pool.Return(borrowed, isReusable: !_hasExtensions && ConnectionCleanup.TryUnregister(this, borrowed.Handle));
        file.Readers.Remove(this);
        if (borrowed is not null) OnStateChange(Closed);
    }

    public override void EnableExtensions(bool enable = true)
    {
        _hasExtensions = true;
        base.EnableExtensions(enable);
    }

    public override void LoadExtension(string file, string? proc = null)
    {
        _hasExtensions = true;
        base.LoadExtension(file, proc);
    }

    /// <summary>Makes the running statement and all later ones fail. Can be called from any thread.</summary>
    public void Interrupt()
    {
        lock (_closing) _borrowed?.Interrupt();
    }

    /// <summary>Interrupts the query, and ends its transaction in case it is waiting for something other than SQLite. Can be called from any thread.</summary>
    public void Abort()
    {
        lock (_closing)
        {
            if (_borrowed is not { } borrowed) return;
            IsAborted = true;
            borrowed.Interrupt();

            // If a statement is active, the query ends when it reads the next row.
            borrowed.TryRollBack();
        }
    }

    /// <summary>The base class would lock this object, which is expensive once it has been in a hash set.</summary>
    [SuppressMessage("Usage", "CA2215", Justification = "The base class only closes the connection, and raises an event for designers.")]
    protected override void Dispose(bool disposing)
    {
        if (disposing) Close();
    }
}
