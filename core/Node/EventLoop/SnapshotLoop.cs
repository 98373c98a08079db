using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;

namespace DEngine.Core.EventLoop;

/// <summary>
/// The body of the snapshots' thread: does what the node asks, one step at a time, and reports what has come of it. While the node applies entries it rests
/// for as long as it works, because the writers need processor and disk. A save can always wait, and rests twice as long, until the log is outgrowing it.
/// A transfer rests five times as long, because it also keeps the network and a peer's disk busy.
/// </summary>
internal sealed class SnapshotLoop(SnapshotWork work, ISnapshotLoopHost host)
{
    private const int TransferRest = 5;

    /// <summary>Shorter rests are put together: a wait takes about a millisecond at least.</summary>
    private static readonly TimeSpan RestMin = TimeSpan.FromMilliseconds(2);

    /// <summary>However long a step has taken.</summary>
    private static readonly TimeSpan RestMax = TimeSpan.FromMilliseconds(100);

    /// <summary>A node that has applied nothing for so long has no writers to rest for.</summary>
    private static readonly TimeSpan IdleTime = TimeSpan.FromMilliseconds(250);

    private TimeSpan _owed;
    private long _appliedIndex;
    private TimeSpan _idleAt;

    /// <summary>Returns after the step that a stop finds it at: a snapshot that is not whole is not needed.</summary>
    /// <exception cref="IOException">The device failed.</exception>
    public void Run()
    {
        Func<TimeSpan> timeToWait = TimeToWait;
        while (TakeSubmitted(timeToWait))
        {
            TimeSpan began = host.Now;
            int rest = work.IsHurried ? 0 : work.IsSaving ? 2 : !HasWriters(began) ? 0 : work.IsSending ? TransferRest : 1;
            if (work.Step() is { } result) host.OnResult(result);
            Rest((host.Now - began) * rest, carriesOver: rest == TransferRest);
            if (work.NextScrubAt <= host.Now) Scrub();
        }
    }

    /// <summary>Until there is something to do without a request.</summary>
    private TimeSpan TimeToWait() => work.HasWork ? TimeSpan.Zero : work.NextScrubAt is { } next ? next - host.Now : TimeSpan.MaxValue;

    private bool HasWriters(TimeSpan now)
    {
        if (host.AppliedIndex is var applied && applied != _appliedIndex) (_appliedIndex, _idleAt) = (applied, now + IdleTime);
        return now < _idleAt;
    }

    private void Scrub()
    {
        ScrubStep step = work.Scrub(host.Now, out SnapshotResult? result);
        host.OnScrubbed(step);
        if (result is not null) host.OnResult(result);
    }

    /// <summary>A transfer reads ahead in one long step, and then takes several short ones. Those rest for what the long one could not.</summary>
    private void Rest(TimeSpan time, bool carriesOver)
    {
        _owed += time;
        if (_owed < RestMin) return;
        var rest = TimeSpan.FromTicks(Math.Min(_owed.Ticks, RestMax.Ticks));
        _owed = carriesOver ? TimeSpan.FromTicks(Math.Min((_owed - rest).Ticks, 4 * RestMax.Ticks)) : TimeSpan.Zero;
        host.Rest(rest);
    }

    private bool TakeSubmitted(Func<TimeSpan> timeToWait)
    {
        List<SnapshotRequest> taken = host.Take(timeToWait, out bool isStopping);
        if (isStopping) return false;
        foreach (SnapshotRequest request in taken) work.Add(request);
        return true;
    }
}

/// <summary>The thread around a <see cref="SnapshotLoop"/>.</summary>
internal interface ISnapshotLoopHost
{
    TimeSpan Now { get; }

    /// <summary>The node's, as of a recent pass.</summary>
    long AppliedIndex { get; }

    /// <inheritdoc cref="ILogLoopHost.Take"/>
    List<SnapshotRequest> Take(Func<TimeSpan> timeToWait, out bool isStopping);

    /// <summary>Waits for so long, whatever is submitted, unless a stop begins.</summary>
    void Rest(TimeSpan time);

    void OnResult(SnapshotResult result);

    void OnScrubbed(ScrubStep step);
}
