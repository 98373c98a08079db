using DEngine.Core.Persistence;
using DEngine.Core.Scrub;

namespace DEngine.Core.EventLoop;

/// <summary>The body of the disk's thread: takes batches, steps a <see cref="LogWork"/> when that is due, and reports what has come of it.</summary>
internal sealed class LogLoop(LogWork work, ILogLoopHost host)
{
    private bool _isFull;
    private long _room = long.MaxValue;

    /// <summary>Returns when a stop has finished the log.</summary>
    /// <exception cref="IOException">The device failed.</exception>
    public void Run()
    {
        Func<TimeSpan> timeToWait = TimeToWait;
        while (!work.IsOver)
        {
            TakeSubmitted(timeToWait);
            if (work.IsDue(host.Now)) Step();
            if (work.IsScrubDue(host.Now)) host.OnScrubbed(work.Scrub(host.Now));
        }

        _ = work.Finish();
    }

    private void TakeSubmitted(Func<TimeSpan> timeToWait)
    {
        List<PersistBatch> taken = host.Take(timeToWait, out bool isStopping);
        foreach (PersistBatch batch in taken) work.Add(batch);
        if (isStopping) work.BeginStop(host.CommittedAtStop);
    }

    /// <summary>Until the log itself wants something.</summary>
    private TimeSpan TimeToWait()
    {
        TimeSpan now = host.Now;
        if (work.IsDue(now) || work.IsScrubDue(now)) return TimeSpan.Zero;

        // A sync in the background may have ended just now.
        TimeSpan next = work.NextAt ?? TimeSpan.MaxValue;
        if (work.NextScrubAt < next) next = work.NextScrubAt.Value;
        return next <= now ? TimeSpan.Zero : next - now;
    }

    private void Step()
    {
        LogStep step = work.Step(host.Now);
        if (work.IsFull != _isFull) host.OnFullChanged(_isFull = work.IsFull);
        if (work.FreeBytes != _room) host.OnRoom(_room = work.FreeBytes);
        host.OnBuffered(work.BufferedEntries);
        if (step.Synced) host.OnSynced(host.Now - work.SyncBeganAt);
        if (step.Ticket > 0) host.OnDurable(step.Ticket);
    }
}

/// <summary>The thread around a <see cref="LogLoop"/>. A ticket is reported last, so that whatever waits for it finds the other reports made.</summary>
internal interface ILogLoopHost
{
    TimeSpan Now { get; }

    /// <summary>As <see cref="PersistBatch.Committed"/>, of the last batch or later.</summary>
    long CommittedAtStop { get; }

    /// <summary>Waits until there is something to take, a stop has begun, or the time to wait is over.</summary>
    List<PersistBatch> Take(Func<TimeSpan> timeToWait, out bool isStopping);

    void OnFullChanged(bool isFull);

    /// <summary>Another number of bytes is free than was reported last.</summary>
    void OnRoom(long freeBytes);

    /// <summary>After each step: so many entries are written and not synced.</summary>
    void OnBuffered(int entries);

    /// <summary>A step has synced, and has taken so long.</summary>
    void OnSynced(TimeSpan duration);

    /// <summary>Everything up to this ticket may be acknowledged.</summary>
    void OnDurable(long ticket);

    void OnScrubbed(ScrubStep step);
}
