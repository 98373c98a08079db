using System.Data;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>The read-only connection of one query. It stays in one read transaction, and cannot be opened again once it is closed.</summary>
internal sealed class QueryConnection(DatabaseFile file) : SqliteConnection(Connections.ConnectionString(file.Directory.DatabasePath, SqliteOpenMode.ReadOnly))
{
    private const int StepsBetweenChecks = 1000;

    private static readonly string[] AllowedPragmas =
    [
        "user_version", "data_version", "page_size", "table_list", "table_info", "table_xinfo", "index_list", "index_info", "index_xinfo", "foreign_key_list",
        "integrity_check", "quick_check",
    ];

    /// <summary>Keeps <see cref="Abort"/> from using a handle that is being closed.</summary>
    private readonly Lock _closing = new();
    private sqlite3? _handle;
    private volatile bool _isInterrupted;
    private bool _usesDirectory;

    public DatabaseFile File => file;

    /// <summary>Gets whether the query was stopped so that the write-ahead log can be truncated.</summary>
    public bool IsAborted { get; private set; }

    /// <summary>Opens the connection, and fixes its view of the database.</summary>
    /// <returns>The version of the schema.</returns>
    public int Begin()
    {
        file.Directory.AddUser();
        _usesDirectory = true;
        base.Open();
        int version = this.BeginRead();

        // Without extended codes, a ranked search in an outdated FTS5 index would report plain SQLITE_CORRUPT, and halt the replica. They are enabled only
        // now, because Microsoft.Data.Sqlite does not retry the extended forms of SQLITE_BUSY, which the first read can return.
        this.Check(raw.sqlite3_extended_result_codes(Handle, 1));
        raw.sqlite3_set_authorizer(Handle, (delegate_authorizer)Authorize, null);
        raw.sqlite3_progress_handler(Handle, StepsBetweenChecks, _ => _isInterrupted ? 1 : 0, null);
        lock (_closing) _handle = Handle;
        return version;
    }

    public override void Open()
    {
        if (State != ConnectionState.Open)
            throw new InvalidOperationException(
                "The query has ended, and its connection is closed. Read all results inside QueryAsync, for example with ToList.");
    }

    public override void Close()
    {
        lock (_closing) _handle = null;
        base.Close();
        file.Readers.Remove(this);
        if (_usesDirectory) file.Directory.RemoveUser();
        _usesDirectory = false;
    }

    /// <summary>Makes the running statement and all later ones fail. Can be called from any thread.</summary>
    public void Interrupt()
    {
        lock (_closing)
        {
            _isInterrupted = true;
            if (_handle is not null) raw.sqlite3_interrupt(_handle);
        }
    }

    /// <summary>Interrupts the query, and ends its transaction in case it is waiting for something other than SQLite. Can be called from any thread.</summary>
    public void Abort()
    {
        lock (_closing)
        {
            if (_handle is null) return;
            IsAborted = true;
            Interrupt();

            // This fails while a statement is active. The query then ends when it reads the next row.
            raw.sqlite3_exec(_handle, "ROLLBACK");
        }
    }

    /// <summary>A read-only connection already rejects writes, but could still fill temporary tables, open other files or leave its transaction.</summary>
    private int Authorize(object state, int action, utf8z first, utf8z second, utf8z database, utf8z trigger) => action switch
    {
        raw.SQLITE_TRANSACTION when _closing.IsHeldByCurrentThread => raw.SQLITE_OK,
        _ when _isInterrupted => raw.SQLITE_DENY,
        raw.SQLITE_ATTACH or raw.SQLITE_TRANSACTION or raw.SQLITE_SAVEPOINT => raw.SQLITE_DENY,
        raw.SQLITE_INSERT when database.utf8_to_string() == "temp" => raw.SQLITE_DENY,
        raw.SQLITE_PRAGMA when !AllowedPragmas.Contains(first.utf8_to_string(), StringComparer.OrdinalIgnoreCase) => raw.SQLITE_DENY,
        _ => raw.SQLITE_OK,
    };
}
