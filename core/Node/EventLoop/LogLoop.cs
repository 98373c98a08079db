using DEngine.Core.Persistence;
using DEngine.Core.Scrub;

namespace DEngine.Core.EventLoop;

/// <summary>The body of the disk thread. It takes batches, steps a <see cref="LogWork"/> when that is due, and reports the results.</summary>
internal sealed class LogLoop(LogWork work, ILogLoopHost host)
{
    private bool _isFull;
    private long _freeBytes = long.MaxValue;

    /// <summary>Runs until a shutdown has finished writing the log.</summary>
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

    /// <summary>Returns the time until the log has work of its own to do.</summary>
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
        if (work.FreeBytes != _freeBytes) host.OnFreeSpaceChanged(_freeBytes = work.FreeBytes);
        host.OnBuffered(work.BufferedEntries);
        if (step.Synced) host.OnSynced(host.Now - work.SyncBeganAt);
        if (step.Ticket > 0) host.OnDurable(step.Ticket);
    }
}

/// <summary>
/// The thread that hosts a <see cref="LogLoop"/>. A ticket is reported last, so that the other reports have already been made when anything that waits for the
/// ticket continues.
/// </summary>
internal interface ILogLoopHost
{
    TimeSpan Now { get; }

    /// <summary>The same value as <see cref="PersistBatch.Committed"/>, as of the last batch or later.</summary>
    long CommittedAtStop { get; }

    /// <summary>Waits until there is a batch to take, a shutdown has begun, or the time to wait has elapsed.</summary>
    List<PersistBatch> Take(Func<TimeSpan> timeToWait, out bool isStopping);

    void OnFullChanged(bool isFull);

    /// <summary>Called when the free space differs from the last reported value.</summary>
    void OnFreeSpaceChanged(long freeBytes);

    /// <summary>Called after each step, with the number of entries that are written but not synced.</summary>
    void OnBuffered(int entries);

    /// <summary>Called after a step that has synced, with the duration of the sync.</summary>
    void OnSynced(TimeSpan duration);

    /// <summary>Called when everything up to this ticket may be acknowledged.</summary>
    void OnDurable(long ticket);

    void OnScrubbed(ScrubStep step);
}
