using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>
/// Calls the application's loggers on a thread of its own, in order, so that a logger which blocks holds up no part of a node. The thread ends when it is idle.
/// Any thread.
/// </summary>
internal sealed partial class LogQueue
{
    private const int LinesMax = 4096;

    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(5);
    private static readonly ConditionalWeakTable<ILoggerFactory, LogQueue> Queues = [];

    private readonly object _gate = new();
    private readonly Queue<Action> _lines = new();
    private readonly ILogger _log;
    private Thread? _writer;
    private long _added;
    private long _written;
    private int _dropped;

    /// <summary>The line that a caller has last waited for in vain.</summary>
    private long _overdue;

    private LogQueue(ILoggerFactory loggers) => _log = loggers.CreateLogger(EngineLog.EngineCategory);

    /// <summary>One queue for each factory keeps the lines of all parts of a node in order.</summary>
    public static LogQueue Of(ILoggerFactory loggers) => Queues.GetValue(loggers, static loggers => new LogQueue(loggers));

    /// <summary>Has a line written. If too many wait, the oldest is dropped and counted: the last lines say why a node ended.</summary>
    public void Add(Action write)
    {
        lock (_gate)
        {
            if (_lines.Count == LinesMax)
            {
                _lines.Dequeue();
                _written++;
                _dropped++;
            }

            _lines.Enqueue(write);
            _added++;
            Monitor.PulseAll(_gate);
            if (_writer is null) StartWriter();
        }
    }

    /// <summary>Waits until the lines so far are written, for so long at most.</summary>
    /// <param name="patience">How long.</param>
    /// <param name="insists">False: does not wait while the logger is still behind a line that was waited for in vain.</param>
    public void Flush(TimeSpan patience, bool insists)
    {
        long until = Environment.TickCount64 + (long)patience.TotalMilliseconds;
        lock (_gate)
        {
            if (Thread.CurrentThread == _writer || (!insists && _written < _overdue)) return;
            for (long last = _added; _written < last;)
            {
                if (until - Environment.TickCount64 is > 0 and var left && Monitor.Wait(_gate, (int)left)) continue;
                _overdue = last;
                return;
            }
        }
    }

    /// <summary>Under the gate.</summary>
    private void StartWriter()
    {
        try
        {
            _writer = new Thread(Run) { Name = "dengine-log", IsBackground = true };
            _writer.UnsafeStart();
        }
        catch (Exception error) when (error is OutOfMemoryException or ThreadStartException)
        {
            // A process without descriptors can start no thread, and that is what the line may be about. The caller writes it.
            _writer = null;
            for (; _lines.TryDequeue(out Action? write); _written++) Forgive(write);
        }
    }

    private void Run()
    {
        while (Take(out int dropped) is { } write)
        {
            if (dropped > 0) Forgive(() => Dropped(_log, dropped));
            Forgive(write);
            lock (_gate)
            {
                _written++;
                Monitor.PulseAll(_gate);
            }
        }
    }

    private Action? Take(out int dropped)
    {
        lock (_gate)
        {
            if (_lines.Count == 0) Monitor.Wait(_gate, IdleTime);
            (dropped, _dropped) = (_dropped, 0);
            if (!_lines.TryDequeue(out Action? write)) _writer = null;
            return write;
        }
    }

    private static void Forgive(Action write)
    {
        try
        {
            write();
        }
#pragma warning disable CA1031 // Whatever it was, there is no place left to say it.
        catch (Exception)
#pragma warning restore CA1031
        {
            // The line is lost.
        }
    }

    [LoggerMessage(262, LogLevel.Warning, "{Count} DEngine log messages were dropped, because the application's logger did not keep up")]
    private static partial void Dropped(ILogger logger, int count);
}
