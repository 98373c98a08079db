using System.Text;

namespace DEngine.Server.Logging;

/// <summary>
/// Queues log lines for one destination, and writes them on a dedicated thread, because the caller may be the node's event loop. Lines that do not fit in the
/// queue, or cannot be written, are counted, and the count is written as soon as possible.
/// </summary>
internal sealed class LineQueue
{
    private const int WaitingCharactersMax = 2 << 20;

    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LastLinesWait = TimeSpan.FromSeconds(2);
    private readonly StringBuilder _waiting = new();
    private readonly string _name;
    private readonly Action<string> _write;
    private readonly LineQueue? _other;
    private readonly Thread _thread;
    private long _lost;
    private bool _isFinished;
    private string? _fault;

    /// <param name="name">The destination's name, for messages.</param>
    /// <param name="write">Writes complete lines. It may block or throw.</param>
    /// <param name="other">The queue that gets a warning when this destination fails or hangs, and when it recovers.</param>
    public LineQueue(string name, Action<string> write, LineQueue? other)
    {
        (_name, _write, _other) = (name, write, other);
        _thread = new Thread(Run) { Name = "log", IsBackground = true };
        _thread.Start();
    }

    /// <summary>Queues a line without waiting for the destination. Thread-safe.</summary>
    public void Add(string line)
    {
        lock (_waiting)
        {
            if (_waiting.Length > WaitingCharactersMax)
                _lost++;
            else
                _waiting.AppendLine(line);
            Monitor.Pulse(_waiting);
        }
    }

    /// <summary>Stops the writer thread, and waits briefly for the queued lines to be written.</summary>
    public void Finish()
    {
        lock (_waiting)
        {
            _isFinished = true;
            Monitor.Pulse(_waiting);
        }
        _ = _thread.Join(LastLinesWait);
    }

    private void Run()
    {
        for (bool isLast = false; !isLast;)
        {
            string lines;
            long lost;
            lock (_waiting)
            {
                if (_waiting.Length == 0 && !_isFinished)
                    _ = Monitor.Wait(_waiting, _lost > 0 ? RetryPause : Timeout.InfiniteTimeSpan);
                (lines, lost, _lost, isLast) = (_waiting.ToString(), _lost, 0, _isFinished);
                _waiting.Clear();
            }
            if (lines.Length > 0 || lost > 0)
                Write(lines, lost);
        }
    }

    private void Write(string lines, long lost)
    {
        try
        {
            using Timer watch = new(_ => WarnOfHang(), null, WriteTimeout, Timeout.InfiniteTimeSpan);
            string? loss = lost == 0 ? null : Warning(
                $"logging to {_name} has resumed; {lost} lines were lost: {_fault ?? "they arrived faster than they could be written"}");
            _write(loss is null ? lines : lines + loss + Environment.NewLine);
            _fault = null;
            if (loss is not null)
                _other?.Add(loss);
        }
        catch (Exception e)
        {
            if (_fault is null)
                _other?.Add(Warning($"cannot write or rotate the log file {_name}, so its lines are lost until this is fixed: {e.Message}"));
            _fault = e.Message;
            lock (_waiting) _lost += lost + lines.AsSpan().Count('\n');
        }
    }

    private void WarnOfHang() => _other?.Add(Warning(
        $"writing to {_name} has been blocked for {WriteTimeout.TotalSeconds} s. It may be a pipe without a reader, or its disk may be hung. "
        + $"Up to {WaitingCharactersMax >> 20} MiB of log lines are buffered, and further lines are lost"));

    private static string Warning(string text) => LogLine.Format(LogLevel.Warning, "DEngine.Log", text);
}
