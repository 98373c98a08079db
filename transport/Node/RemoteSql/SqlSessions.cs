using DEngine.Engine;
using DEngine.Network.Limits;
using DEngine.Network.Service;
using DEngine.Threads;

namespace DEngine.RemoteSql;

/// <summary>Limits the number and the memory of a node's remote SQL sessions. A thread watches them while there are any. Thread-safe.</summary>
internal sealed class SqlSessions
{
    /// <summary>Each session has a thread. A caller may have as many as it leaves free, so the first one gets at most half.</summary>
    private const int SessionsMax = 256;

    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(50), DrainTime = TimeSpan.FromSeconds(3);

    private readonly Lock _lock = new();
    private readonly List<SqlSession> _sessions = [];
    private readonly ByteBudget _memory = new(MemoryPlan.HeapBytes / 8);
    private Task? _watching;
    private volatile bool _isStopping;

    /// <exception cref="DEngineException">The caller has too many sessions, or the node is stopping.</exception>
    public SqlSession Open(Owner owner, SqlEndpoint endpoint, SqlPermissions permissions)
    {
        lock (_lock)
        {
            if (_isStopping) throw new NotReadyException(RequestErrors.Stopped);
            int held = _sessions.Count(session => session.Owner == owner);
            if (held >= SessionsMax - _sessions.Count)
            {
                throw new OverloadedException(
                    $"Too many SQL connections: this caller has {held} of the node's {SessionsMax}, and the rest is in use or reserved for other callers. "
                    + "Close connections that are not needed, or use another node.");
            }

            var memory = new SqlMemory(_memory);
            _sessions.Add(new SqlSession(this, owner, memory, endpoint.Open(permissions, memory)));
            _watching ??= DedicatedThread.RunAsync(Watch);
            return _sessions[^1];
        }
    }

    public void Remove(SqlSession session)
    {
        lock (_lock) _sessions.Remove(session);
    }

    /// <summary>Closes the connections. A running request gets a moment to finish, because its client would not learn the outcome of a write.</summary>
    public Task DrainAsync()
    {
        lock (_lock)
        {
            _isStopping = true;
            return _watching?.EndsWithinAsync(DrainTime) ?? Task.CompletedTask;
        }
    }

    private void Watch()
    {
        while (true)
        {
            Thread.Sleep(TickInterval);
            SqlSession[] sessions;
            lock (_lock)
            {
                if ((sessions = [.. _sessions]).Length == 0)
                {
                    _watching = null;
                    return;
                }
            }

            foreach (SqlSession session in sessions) session.Tick(_isStopping);
        }
    }
}
