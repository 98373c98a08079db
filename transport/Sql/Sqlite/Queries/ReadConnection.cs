using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>A read-only connection to SQLite that serves one query after another, each in its own read transaction.</summary>
internal sealed class ReadConnection : IDisposable
{
    private const int StepsBetweenChecks = 1000, BusyTimeoutMs = 30_000;

    private static readonly string[] AllowedPragmas =
    [
        "user_version", "data_version", "page_size", "table_list", "table_info", "table_xinfo", "index_list", "index_info", "index_xinfo", "foreign_key_list",
        "foreign_key_check", "integrity_check", "quick_check",
    ];

    private readonly DatabaseDirectory _directory;
    private readonly SqliteConnection _connection;
    private readonly OwnStatements _own;
    private readonly sqlite3_stmt _begin, _commit;
    private readonly hook_handles _hooks;
    private readonly IDisposable _authorizer, _progressHandler;

    /// <summary>The thread that is beginning or ending the transaction, which a query itself must not do.</summary>
    private volatile Thread? _controllingThread;
    private volatile bool _isInterrupted;

    /// <param name="directory">The directory of the database.</param>
    /// <param name="isForProvider">Whether it serves ADO.NET's connections, whose callers never get its handle, instead of <c>QueryAsync</c>.</param>
    public ReadConnection(DatabaseDirectory directory, bool isForProvider)
    {
        _directory = directory;
        directory.AddUser();
        try
        {
            _connection = Connections.Open(directory.DatabasePath, SqliteOpenMode.ReadOnly);
        }
        catch
        {
            directory.RemoveUser();
            throw;
        }

        (_own, Handle) = (new OwnStatements(_connection), _connection.Handle!);
        (_begin, _commit) = (_own.Get("BEGIN"), _own.Get("COMMIT"));
        raw.sqlite3_busy_timeout(Handle, BusyTimeoutMs);

        // Without extended codes, a ranked search in an outdated FTS5 index would report plain SQLITE_CORRUPT, and halt the replica.
        raw.sqlite3_extended_result_codes(Handle, 1);
        raw.sqlite3_set_authorizer(Handle, (delegate_authorizer)Authorize, null);
        raw.sqlite3_progress_handler(Handle, StepsBetweenChecks, _ => MustStop() ? 1 : 0, null);
        AddCounter("last_insert_rowid", static counters => counters.LastRowid);
        AddCounter("changes", static counters => counters.Changes);
        AddCounter("total_changes", read: null);
        if (isForProvider) ProviderFunctions.RegisterForQueries(_connection, hasTimeLimit: () => Limits is not null);
        Queries = isForProvider ? new PreparedQueries(_connection) : null;
        _hooks = Handle.GetOrCreateExtra<hook_handles>(static () => throw new InvalidOperationException("SQLitePCLRaw has not recorded the callbacks."));
        (_authorizer, _progressHandler) = (_hooks.authorizer, _hooks.progress);
    }

    public sqlite3 Handle { get; }

    /// <summary>Gets the prepared queries, or null if the connection serves <c>QueryAsync</c>.</summary>
    public PreparedQueries? Queries { get; }

    /// <summary>Gets whether the first migration is visible in the current transaction.</summary>
    public bool HasSchema { get; private set; }

    /// <summary>Gets or sets what last_insert_rowid() and changes() return in the current transaction. Without counters, they fail.</summary>
    public ConnectionCounters? Counters { get; set; }

    /// <summary>Gets or sets the limits of the remote caller in the current transaction, or null if the caller is local.</summary>
    public CallerLimits? Limits
    {
        get;
        set
        {
            // SQLite reduces a limit that is too high to its own maximum.
            if (value != field) raw.sqlite3_limit(Handle, raw.SQLITE_LIMIT_LENGTH, value is null ? int.MaxValue : CallerLimits.ValueBytesMax);
            field = value;
        }
    }

    /// <summary>Gets whether a query has used the handle to add or replace a callback.</summary>
    private bool HasForeignCallbacks => _hooks.authorizer != _authorizer || _hooks.progress != _progressHandler
        || (_hooks.trace ?? _hooks.profile ?? _hooks.commit ?? _hooks.rollback) is not null;

    public static bool AllowsPragma(string name) => AllowedPragmas.Contains(name, StringComparer.OrdinalIgnoreCase);

    /// <summary>Begins a transaction, and fixes its view of the database.</summary>
    /// <returns>False if a statement of an earlier query is still active.</returns>
    public bool TryBegin()
    {
        Counters = null;
        int result = RunAlone(_begin);
        if (result == raw.SQLITE_INTERRUPT) return false;
        _connection.Check(result);

        // The first read fixes the view. Unlike a pragma, this one also makes SQLite reload a schema that has changed.
        _own.SelectNumber("SELECT 0 FROM sqlite_schema LIMIT 0");
        HasSchema = HasSchema || _own.SelectNumber("PRAGMA user_version") > 0;
        return true;
    }

    /// <returns>False if the connection cannot be used again.</returns>
    public bool TryEnd()
    {
        Limits = null;
        return !_isInterrupted && !HasForeignCallbacks && Queries is not { IsInUse: true } && RunAlone(_commit) == raw.SQLITE_OK;
    }

    /// <summary>Makes the running statement and all later ones fail. Can be called from any thread.</summary>
    public void Interrupt()
    {
        _isInterrupted = true;
        raw.sqlite3_interrupt(Handle);
    }

    /// <summary>Ends the transaction, unless a statement is active. Can be called from any thread.</summary>
    public void TryRollBack()
    {
        _controllingThread = Thread.CurrentThread;
        raw.sqlite3_exec(Handle, "ROLLBACK");
        _controllingThread = null;
    }

    public void Dispose()
    {
        Queries?.Dispose();
        _own.Dispose();
        _connection.Dispose();
        _directory.RemoveUser();
    }

    private bool MustStop()
    {
        while (!_isInterrupted && Limits?.MustPause() == true) Thread.Sleep(CallerLimits.Pause);
        return _isInterrupted || Limits?.MustStop == true;
    }

    /// <summary>Replaces a function that describes a connection's writes. SQLite's own would return 0, because this connection never writes.</summary>
    private void AddCounter(string name, Func<ConnectionCounters, long>? read) => raw.sqlite3_create_function(Handle, name, 0, null, (result, _, _) =>
    {
        if (read is not null && Counters is { } counters) raw.sqlite3_result_int64(result, read(counters));
        else raw.sqlite3_result_error(result, $"{name}() is not available in this query of a replicated database. Use RETURNING, or the result of the write");
    });

    /// <summary>
    /// Runs a statement unless a query has left another one active, which would give the next query an old state. SQLite keeps an interruption in effect
    /// exactly as long as some statement is active.
    /// </summary>
    /// <returns>SQLite's result code.</returns>
    private int RunAlone(sqlite3_stmt statement)
    {
        _controllingThread = Thread.CurrentThread;
        raw.sqlite3_interrupt(Handle);
        raw.sqlite3_step(statement);
        _controllingThread = null;
        return raw.sqlite3_reset(statement);
    }

    /// <summary>A read-only connection already rejects writes, but could still fill temporary tables, open other files or leave its transaction.</summary>
    private int Authorize(object state, int action, utf8z first, utf8z second, utf8z database, utf8z trigger) => action switch
    {
        raw.SQLITE_TRANSACTION when _controllingThread == Thread.CurrentThread => raw.SQLITE_OK,
        _ when _isInterrupted => raw.SQLITE_DENY,
        raw.SQLITE_ATTACH or raw.SQLITE_TRANSACTION or raw.SQLITE_SAVEPOINT => raw.SQLITE_DENY,
        raw.SQLITE_INSERT when database.utf8_to_string() == "temp" => raw.SQLITE_DENY,
        raw.SQLITE_PRAGMA when !AllowsPragma(first.utf8_to_string()) => raw.SQLITE_DENY,

        // This function returns an address in the process, and installs any address that it is given as a parameter.
        raw.SQLITE_FUNCTION when Queries is not null && second.utf8_to_string() == "fts3_tokenizer" => raw.SQLITE_DENY,
        _ => raw.SQLITE_OK,
    };
}
