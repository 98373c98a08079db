using DEngine.Core.EventLoop;
using DEngine.Threads;

namespace DEngine.Runtime.Threads;

/// <summary>
/// Hands work over to a thread that does nothing else: the loop submits and goes on, the worker takes all that has gathered.
/// </summary>
internal sealed class Submissions<TWork, TThreads>
    where TThreads : struct, IThreads
{
    /// <summary>Longer waits are not taken by the runtime.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromHours(1);

    /// <summary>Threads that a test schedules have to wait through <typeparamref name="TThreads"/>.</summary>
    private readonly Gate<TThreads> _gate = new(typeof(TThreads) == typeof(RealThreads) ? FutexAlarm.TryCreate() : null);
    private readonly WorkQueue<TWork> _queue = new();

    /// <summary>Any thread. What comes after <see cref="Stop"/> is dropped.</summary>
    public void Submit(TWork work)
    {
        using (_gate.Hold())
        {
            if (_queue.TrySubmit(work)) _gate.Wake();
        }
    }

    /// <summary>The worker's time to wait has changed. Any thread.</summary>
    public void Wake()
    {
        using (_gate.Hold()) _gate.Wake();
    }

    /// <summary>Nothing more will be submitted. Any thread.</summary>
    public void Stop()
    {
        using (_gate.Hold())
        {
            _queue.Stop();
            _gate.Wake();
        }
    }

    /// <summary>Waits until there is something to take, a stop has begun, or the worker has something else to do. The worker's thread only.</summary>
    /// <param name="timeToWait">Until the worker has something else to do; asked again after each wait.</param>
    /// <param name="isStopping">Whether this was the last that there will be.</param>
    /// <returns>In the order of submission; the worker's until it takes again.</returns>
    public List<TWork> Take(Func<TimeSpan> timeToWait, out bool isStopping)
    {
        _queue.Release();
        using (_gate.Hold())
        {
            while (_queue.LetsSleep && timeToWait() is var wait && wait > TimeSpan.Zero) _gate.Wait(Waits.Round(wait, WaitMax));
            isStopping = _queue.IsStopping;
            return _queue.Take();
        }
    }

    /// <summary>Waits for so long, whatever is submitted, unless a stop begins.</summary>
    /// <param name="timeLeft">Asked again after each wait.</param>
    public void Rest(Func<TimeSpan> timeLeft)
    {
        using (_gate.Hold())
        {
            while (!_queue.IsStopping && timeLeft() is var left && left > TimeSpan.Zero) _gate.Wait(Waits.Round(left, WaitMax));
        }
    }
}
