using System.Diagnostics;
using DEngine.Core.StateMachine.Durable;

namespace DEngine.Sqlite;

/// <summary>Keeps the running writes and the slowest recent statements of one replica, for operators. It keeps no values. Thread-safe.</summary>
internal sealed class StatementLog
{
    private const int SlowestMax = 10, SqlLengthMax = 1000;

    private static readonly TimeSpan Slow = TimeSpan.FromMilliseconds(20), Recent = TimeSpan.FromMinutes(15);

    private readonly Lock _lock = new();
    private readonly List<(string Sql, TimeSpan Duration, long EndedAt)> _slowest = [];

    public StatementLog() => (Writer, Trial) = (new Timer(this), new Timer(this));

    /// <summary>Gets the timer of the connection that applies committed writes.</summary>
    public Timer Writer { get; }

    /// <summary>Gets the timer of the connection that runs this node's open transaction.</summary>
    public Timer Trial { get; }

    /// <summary>Records a statement if it was slow. Each statement is listed once, with its slowest run.</summary>
    public void OnEnded(string sql, long startedAt)
    {
        TimeSpan duration = Stopwatch.GetElapsedTime(startedAt);
        if (duration < Slow) return;
        string shown = SqlText.WithoutValues(sql, SqlLengthMax);
        lock (_lock)
        {
            _slowest.RemoveAll(earlier => Stopwatch.GetElapsedTime(earlier.EndedAt) > Recent || (earlier.Sql == shown && earlier.Duration <= duration));
            if (!_slowest.Exists(earlier => earlier.Sql == shown)) _slowest.Add((shown, duration, Stopwatch.GetTimestamp()));
            _slowest.Sort(static (first, second) => second.Duration.CompareTo(first.Duration));
            if (_slowest.Count > SlowestMax) _slowest.RemoveAt(SlowestMax);
        }
    }

    /// <inheritdoc cref="IDatabaseStateMachine.DescribeStatements"/>
    public IReadOnlyList<StatementTime> Describe()
    {
        List<StatementTime> statements = [.. ((StatementTime?[])[Writer.Describe(), Trial.Describe()]).OfType<StatementTime>()];
        lock (_lock)
        {
            statements.AddRange(_slowest
                .Select(static slow => new StatementTime(slow.Sql, slow.Duration, Stopwatch.GetElapsedTime(slow.EndedAt)))
                .Where(static slow => slow.Age <= Recent));
        }

        return statements;
    }

    /// <summary>Times the statements of one connection, which runs them one after another.</summary>
    internal sealed class Timer(StatementLog log)
    {
        private volatile string? _sql;
        private long _startedAt;

        public void Start(string sql)
        {
            Volatile.Write(ref _startedAt, Stopwatch.GetTimestamp());
            _sql = sql;
        }

        public void Stop()
        {
            (string? sql, _sql) = (_sql, null);
            if (sql is not null) log.OnEnded(sql, _startedAt);
        }

        public StatementTime? Describe()
        {
            string? sql = _sql;
            TimeSpan duration = Stopwatch.GetElapsedTime(Volatile.Read(ref _startedAt));
            return sql is null ? null : new StatementTime(SqlText.WithoutValues(sql, SqlLengthMax), duration, Age: null);
        }
    }
}
