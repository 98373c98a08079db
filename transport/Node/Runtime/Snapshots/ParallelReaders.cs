using System.Diagnostics;
using System.Runtime.ExceptionServices;
using DEngine.Core.Snapshots;
using DEngine.Runtime.Threads;

namespace DEngine.Runtime.Snapshots;

/// <summary>
/// Runs reads in parallel. Each call to read is one step, which starts no further read after its time limit has expired. The calling thread reads
/// too. Helper threads join it only when a read has had to wait for the device, and they end when they have been idle for a while. It supports one
/// caller at a time.
/// </summary>
/// <param name="name">The name of the helper threads.</param>
internal sealed class ParallelReaders(string name) : Readers
{
    private const int HelpersMax = 15;

    private static readonly TimeSpan StepTime = TimeSpan.FromMilliseconds(20);

    /// <summary>A read from the operating system's cache is faster than this, and not worth waking a thread for.</summary>
    private static readonly TimeSpan ColdReadTime = TimeSpan.FromMicroseconds(400);

    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(2);

    private readonly object _gate = new();
    private Action<int>? _read;
    private ExceptionDispatchInfo? _failure;
    private long _beganAt;
    private int _next;
    private int _end;
    private int _helpers;
    private int _helpersReading;
    private bool _wantsHelp;

    /// <summary>Whether the caller's last read had to wait for the device. If so, the next step starts with helper threads.</summary>
    private bool _isCold;

    public override int Read(int first, int end, Action<int> read)
    {
        lock (_gate) (_read, _next, _end, _failure, _beganAt) = (read, first + 1, end, null, Stopwatch.GetTimestamp());
        for (int? number = first; number is not null; number = TakeNext())
        {
            if (_isCold) CallHelpers();
            long began = Stopwatch.GetTimestamp();
            Run(read, number.Value);
            _isCold = Stopwatch.GetElapsedTime(began) > ColdReadTime;
        }

        lock (_gate)
        {
            _wantsHelp = false;
            while (_helpersReading > 0) Monitor.Wait(_gate);
            _read = null;
            _failure?.Throw();
            return _next;
        }
    }

    private int? TakeNext()
    {
        lock (_gate) return _next < _end && _failure is null && Stopwatch.GetElapsedTime(_beganAt) < StepTime ? _next++ : null;
    }

    private void CallHelpers()
    {
        lock (_gate)
        {
            if (_wantsHelp) return;

            // The first read alone may have used up the step's time.
            (_wantsHelp, _beganAt) = (true, Stopwatch.GetTimestamp());
            for (; _helpers < Math.Min(HelpersMax, _end - _next); _helpers++) NodeThread.Create(name, Help).Start();
            Monitor.PulseAll(_gate);
        }
    }

    private void Help()
    {
        while (WaitForRead() is var (read, number))
        {
            Run(read, number);
            lock (_gate)
            {
                if (--_helpersReading == 0 && !_wantsHelp) Monitor.PulseAll(_gate);
            }
        }
    }

    /// <returns>The next read to run, or null if the helper thread should end.</returns>
    private (Action<int> Read, int Number)? WaitForRead()
    {
        lock (_gate)
        {
            do
            {
                if (!_wantsHelp || TakeNext() is not { } number) continue;
                _helpersReading++;
                return (_read!, number);
            }
            while (Monitor.Wait(_gate, IdleTime));
            _helpers--;
            return null;
        }
    }

    private void Run(Action<int> read, int number)
    {
        try
        {
            read(number);
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            lock (_gate) _failure ??= ExceptionDispatchInfo.Capture(error);
        }
    }
}
