using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>Keeps the idle read connections of one database, because opening one and parsing the schema costs as much as 50 lookups. Thread-safe.</summary>
internal sealed class ConnectionPool(DatabaseDirectory directory)
{
    /// <summary>Each connection holds a page cache of up to 2 MB, so those of a past burst are closed.</summary>
    private const int IdleLimitMs = 30_000;

    private readonly Lock _lock = new();

    /// <summary>The oldest comes first.</summary>
    private readonly List<(ReadConnection Connection, long ReturnedAtMs)> _idle = [];
    private bool _isClosed;

    public string ConnectionString { get; } = Connections.ConnectionString(directory.DatabasePath, SqliteOpenMode.ReadOnly);

    /// <summary>Returns a connection whose read transaction has begun.</summary>
    /// <inheritdoc cref="ReadConnection(DatabaseDirectory, bool)" path="/param[@name='isForProvider']"/>
    public ReadConnection Rent(bool isForProvider)
    {
        while (true)
        {
            ReadConnection connection = TakeIdle(isForProvider) ?? new ReadConnection(directory, isForProvider);
            try
            {
                if (connection.TryBegin()) return connection;
            }
            catch
            {
                connection.Dispose();
                throw;
            }

            connection.Dispose();
        }
    }

    /// <summary>Ends the connection's transaction, and keeps the connection if it is as good as new.</summary>
    public void Return(ReadConnection connection, bool isReusable)
    {
        if (isReusable && connection.TryEnd())
        {
            lock (_lock)
            {
                if (!_isClosed)
                {
                    _idle.Add((connection, Environment.TickCount64));
                    return;
                }
            }
        }

        connection.Dispose();
    }

    /// <summary>Closes the connections that have been idle for long. Call it periodically.</summary>
    public void Trim() => CloseIdle(Environment.TickCount64 - IdleLimitMs);

    /// <summary>Closes the idle connections now, and the others when they are returned.</summary>
    public void Close()
    {
        lock (_lock) _isClosed = true;
        CloseIdle(long.MaxValue);
    }

    private ReadConnection? TakeIdle(bool isForProvider)
    {
        lock (_lock)
        {
            for (int i = _idle.Count - 1; i >= 0; i--)
            {
                ReadConnection connection = _idle[i].Connection;
                if (connection.Queries is not null != isForProvider) continue;
                _idle.RemoveAt(i);
                return connection;
            }

            return null;
        }
    }

    private void CloseIdle(long returnedBeforeMs)
    {
        lock (_lock)
        {
            for (; _idle is [var oldest, ..] && oldest.ReturnedAtMs < returnedBeforeMs; _idle.RemoveAt(0)) oldest.Connection.Dispose();
        }
    }
}
