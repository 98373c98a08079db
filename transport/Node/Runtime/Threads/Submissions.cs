using DEngine.Core.EventLoop;
using DEngine.Threads;

namespace DEngine.Runtime.Threads;

/// <summary>Hands work to a dedicated worker thread. The loop submits work without waiting, and the worker takes everything that has accumulated.</summary>
internal sealed class Submissions<TWork, TThreads>
    where TThreads : struct, IThreads
{
    /// <summary>The upper limit of one wait, because the runtime does not accept arbitrarily long timeouts.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromHours(1);

    /// <summary>Threads that a test schedules have to wait through <typeparamref name="TThreads"/>.</summary>
    private readonly Gate<TThreads> _gate = new(typeof(TThreads) == typeof(RealThreads) ? FutexAlarm.TryCreate() : null);
    private readonly WorkQueue<TWork> _queue = new();

    /// <summary>Queues work for the worker. Work that is submitted after <see cref="Stop"/> is dropped. Thread-safe.</summary>
    public void Submit(TWork work)
    {
        using (_gate.Hold())
        {
            if (_queue.TrySubmit(work)) _gate.Wake();
        }
    }

    /// <summary>Wakes the worker because its time to wait has changed. Thread-safe.</summary>
    public void Wake()
    {
        using (_gate.Hold()) _gate.Wake();
    }

    /// <summary>Signals that no more work will be submitted. Thread-safe.</summary>
    public void Stop()
    {
        using (_gate.Hold())
        {
            _queue.Stop();
            _gate.Wake();
        }
    }

    /// <summary>Waits until there is work to take, a stop has begun, or the worker has something else to do. Call it only on the worker's thread.</summary>
    /// <param name="timeToWait">Returns the time until the worker has something else to do. It is called again after each wait.</param>
    /// <param name="isStopping">Whether this is the last work that will ever be returned.</param>
    /// <returns>The work, in the order of submission. The worker owns the list until it calls this method again.</returns>
    public List<TWork> Take(Func<TimeSpan> timeToWait, out bool isStopping)
    {
        _queue.Release();
        using (_gate.Hold())
        {
            while (_queue.IsIdle && timeToWait() is var wait && wait > TimeSpan.Zero) _gate.Wait(Waits.Round(wait, WaitMax));
            isStopping = _queue.IsStopping;
            return _queue.Take();
        }
    }

    /// <summary>Waits for the given time, regardless of any submitted work, unless a stop begins.</summary>
    /// <param name="timeLeft">Returns the remaining time. It is called again after each wait.</param>
    public void Pause(Func<TimeSpan> timeLeft)
    {
        using (_gate.Hold())
        {
            while (!_queue.IsStopping && timeLeft() is var left && left > TimeSpan.Zero) _gate.Wait(Waits.Round(left, WaitMax));
        }
    }
}
