using Microsoft.Data.Sqlite;

namespace ReplicatedSqlite;

/// <summary>One scratch file, with its only writer. The file is deleted when the database and all its readers have been disposed of.</summary>
internal sealed class Database : IDisposable
{
    private readonly string _path;
    private readonly SqliteConnection _writer;
    private readonly Dictionary<string, SqliteCommand> _prepared = [];
    private bool _isInTransaction;
    private int _users = 1;

    /// <summary>Begins an empty database, set up for filling: a file that is not whole is thrown away, so it needs no journal.</summary>
    public Database(string path)
    {
        _path = path;
        _writer = Open(SqliteOpenMode.ReadWriteCreate);
        Run("PRAGMA synchronous = OFF; PRAGMA journal_mode = OFF; PRAGMA foreign_keys = OFF");
    }

    /// <summary>With a write-ahead log, readers keep their moment while the writer goes on.</summary>
    public void BeginServing() => Run("PRAGMA journal_mode = WAL; PRAGMA journal_size_limit = 67108864; PRAGMA foreign_keys = ON");

    /// <summary>Runs SQL whose parameters are <c>?1</c>, <c>?2</c> and so on. Each text stays prepared, so pass values as parameters.</summary>
    /// <returns>The first value that it gives; 0 if that is no whole number.</returns>
    public long Run(string sql, params ReadOnlySpan<object?> parameters)
    {
        if (!_prepared.TryGetValue(sql, out SqliteCommand? command)) _prepared[sql] = command = new SqliteCommand(sql, _writer);
        command.Parameters.Clear();
        for (int i = 0; i < parameters.Length; i++) command.Parameters.AddWithValue($"?{i + 1}", parameters[i] ?? DBNull.Value);

        // Every row is read, because SQLite reports a broken foreign key only at the end of the statement.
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

    /// <summary>Opens a connection that sees what has been committed, and keeps the file alive. Any thread.</summary>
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
