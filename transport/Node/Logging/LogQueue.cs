using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>
/// Calls the application's loggers in order on a dedicated thread, so that a blocking logger delays no part of a node. The thread exits when it is idle.
/// Thread-safe.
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

    /// <summary>The sequence number of the last message for which a flush timed out.</summary>
    private long _overdue;

    private LogQueue(ILoggerFactory loggers) => _log = loggers.CreateLogger(EngineLog.EngineCategory);

    /// <summary>Returns the queue of a logger factory. Having one queue for each factory keeps the messages of all of a node's components in order.</summary>
    public static LogQueue Of(ILoggerFactory loggers) => Queues.GetValue(loggers, static loggers => new LogQueue(loggers));

    /// <summary>
    /// Queues a message. If the queue is full, the oldest message is dropped and counted, because the last messages are the ones that explain why a node
    /// stopped.
    /// </summary>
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

    /// <summary>Waits until the messages queued so far have been written, or the timeout expires.</summary>
    /// <param name="timeout">The maximum time to wait.</param>
    /// <param name="waitsAfterEarlierTimeout">If false, returns immediately while the logger has not yet written a message for which an
    /// earlier flush timed out.</param>
    public void Flush(TimeSpan timeout, bool waitsAfterEarlierTimeout)
    {
        long until = Environment.TickCount64 + (long)timeout.TotalMilliseconds;
        lock (_gate)
        {
            if (Thread.CurrentThread == _writer || (!waitsAfterEarlierTimeout && _written < _overdue)) return;
            for (long last = _added; _written < last;)
            {
                if (until - Environment.TickCount64 is > 0 and var left && Monitor.Wait(_gate, (int)left)) continue;
                _overdue = last;
                return;
            }
        }
    }

    /// <summary>Starts the writer thread. The caller must hold the lock.</summary>
    private void StartWriter()
    {
        try
        {
            _writer = new Thread(Run) { Name = "dengine-log", IsBackground = true };
            _writer.UnsafeStart();
        }
        catch (Exception error) when (error is OutOfMemoryException or ThreadStartException)
        {
            // A process that has run out of file descriptors cannot start a thread, and the message may be about exactly that. Write it on the caller's thread.
            _writer = null;
            for (; _lines.TryDequeue(out Action? write); _written++) RunIgnoringErrors(write);
        }
    }

    private void Run()
    {
        while (Take(out int dropped) is { } write)
        {
            if (dropped > 0) RunIgnoringErrors(() => Dropped(_log, dropped));
            RunIgnoringErrors(write);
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

    private static void RunIgnoringErrors(Action write)
    {
        try
        {
            write();
        }
#pragma warning disable CA1031 // A logger's own failure cannot be logged.
        catch (Exception)
#pragma warning restore CA1031
        {
            // The line is lost.
        }
    }

    [LoggerMessage(262, LogLevel.Warning, "{Count} DEngine log messages were dropped, because the application's logger did not keep up")]
    private static partial void Dropped(ILogger logger, int count);
}
