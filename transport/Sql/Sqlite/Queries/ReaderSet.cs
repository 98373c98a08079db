using System.Diagnostics;

namespace DEngine.Sqlite;

/// <summary>Tracks the queries and snapshots that are reading a database, and makes new queries wait for a <see cref="WalTruncator"/>. Thread-safe.</summary>
internal sealed class ReaderSet
{
    private readonly HashSet<QueryConnection> _queries = [];
    private TaskCompletionSource? _pause;
    private int _snapshots;
    private volatile bool _isClosed;

    public bool HasSnapshots => Volatile.Read(ref _snapshots) > 0;

    /// <summary>Gets whether the database has been replaced or closed.</summary>
    public bool IsClosed => _isClosed;

    public void AddSnapshot() => Interlocked.Increment(ref _snapshots);

    public void RemoveSnapshot() => Interlocked.Decrement(ref _snapshots);

    /// <returns>Null if the query was added; otherwise, what to wait for before trying again.</returns>
    public QueryObstacle? TryAdd(QueryConnection query)
    {
        lock (_queries)
        {
            if (_isClosed) return QueryObstacle.Replacement();
            if (_pause is not null) return QueryObstacle.Truncation(_pause.Task);
            _queries.Add(query);
            return null;
        }
    }

    public void Remove(QueryConnection query)
    {
        lock (_queries)
        {
            if (_queries.Remove(query)) Monitor.PulseAll(_queries);
        }
    }

    /// <summary>Makes new queries wait until <see cref="ResumeQueries"/>, and waits for the running ones.</summary>
    /// <param name="gracePeriod">How long to wait.</param>
    /// <param name="abort">Whether to abort the queries that are still running after that.</param>
    /// <param name="sparesWriters">Whether to abort nothing while a query is running whose own connection has written in the meantime.</param>
    /// <returns>False if queries are still running that were not aborted.</returns>
    public bool PauseQueries(TimeSpan gracePeriod, bool abort, bool sparesWriters = false)
    {
        lock (_queries) _pause = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        QueryConnection[] running = WaitForQueries(gracePeriod);
        if (running.Length == 0 || !abort) return running.Length == 0;
        if (sparesWriters && Array.Exists(running, static query => query.HasCallerWritten)) return false;
        foreach (QueryConnection query in running) query.Abort();
        WaitForQueries(gracePeriod);
        return true;
    }

    public void ResumeQueries()
    {
        lock (_queries)
        {
            _pause?.SetResult();
            _pause = null;
        }
    }

    public void Close() => _isClosed = true;

    /// <returns>The queries that are still running.</returns>
    private QueryConnection[] WaitForQueries(TimeSpan limit)
    {
        long start = Stopwatch.GetTimestamp();
        lock (_queries)
        {
            while (_queries.Count > 0 && limit - Stopwatch.GetElapsedTime(start) is { Ticks: > 0 } left) Monitor.Wait(_queries, left);
            return [.. _queries];
        }
    }
}
