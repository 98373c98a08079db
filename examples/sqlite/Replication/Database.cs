using Microsoft.Data.Sqlite;

namespace ReplicatedSqlite;

/// <summary>A scratch database file and its only writer. The file is deleted after the database and all its readers have been disposed.</summary>
internal sealed class Database : IDisposable
{
    private readonly string _path;
    private readonly SqliteConnection _writer;
    private readonly Dictionary<string, SqliteCommand> _prepared = [];
    private bool _isInTransaction;
    private int _users = 1;

    /// <summary>Creates an empty database, configured for bulk loading. It needs no journal, because an incomplete file is discarded.</summary>
    public Database(string path)
    {
        _path = path;
        _writer = Open(SqliteOpenMode.ReadWriteCreate);
        Run("PRAGMA synchronous = OFF; PRAGMA journal_mode = OFF; PRAGMA foreign_keys = OFF");
    }

    /// <summary>Switches to WAL mode, in which each reader keeps a consistent snapshot while the writer continues.</summary>
    public void BeginServing() => Run("PRAGMA journal_mode = WAL; PRAGMA journal_size_limit = 67108864; PRAGMA foreign_keys = ON");

    /// <summary>
    /// Runs SQL with the parameters <c>?1</c>, <c>?2</c> and so on. Every distinct SQL string is cached as a prepared statement, so pass values as parameters.
    /// </summary>
    /// <returns>The first value that the SQL returns, or 0 if there is none or it is not an integer.</returns>
    public long Run(string sql, params ReadOnlySpan<object?> parameters)
    {
        if (!_prepared.TryGetValue(sql, out SqliteCommand? command)) _prepared[sql] = command = new SqliteCommand(sql, _writer);
        command.Parameters.Clear();
        for (int i = 0; i < parameters.Length; i++) command.Parameters.AddWithValue($"?{i + 1}", parameters[i] ?? DBNull.Value);

        // Read every row, because SQLite reports a foreign key violation only at the end of the statement.
        long? first = null;
        using SqliteDataReader rows = command.ExecuteReader();
        do
        {
            while (rows.Read()) first ??= rows.GetValue(0) as long? ?? 0;
        }
        while (rows.NextResult());
        return first ?? 0;
    }

    /// <summary>Begins a transaction, unless one is open.</summary>
    public void Begin()
    {
        if (!_isInTransaction) Run("BEGIN");
        _isInTransaction = true;
    }

    public void Commit()
    {
        if (_isInTransaction) Run("COMMIT");
        _isInTransaction = false;
    }

    /// <summary>Opens a read-only connection that sees committed data, and keeps the file from being deleted. Can be called from any thread.</summary>
    public Reader OpenReader()
    {
        var reader = new Reader(this, Open(SqliteOpenMode.ReadOnly));
        Interlocked.Increment(ref _users);
        return reader;
    }

    public void Dispose()
    {
        foreach (SqliteCommand command in _prepared.Values) command.Dispose();
        _writer.Dispose();
        Release();
    }

    private SqliteConnection Open(SqliteOpenMode mode)
    {
        var connection = new SqliteConnection(new SqliteConnectionStringBuilder { DataSource = _path, Mode = mode, Pooling = false }.ToString());
        connection.Open();
        return connection;
    }

    private void Release()
    {
        if (Interlocked.Decrement(ref _users) != 0) return;
        foreach (string suffix in (string[])["", "-wal", "-shm"]) File.Delete(_path + suffix);
    }

    internal sealed class Reader(Database database, SqliteConnection connection) : IDisposable
    {
        private bool _isDisposed;

        public SqliteConnection Connection => connection;

        public void Dispose()
        {
            if (_isDisposed) return;
            _isDisposed = true;
            connection.Dispose();
            database.Release();
        }
    }
}
