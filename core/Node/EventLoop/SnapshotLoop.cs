using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;

namespace DEngine.Core.EventLoop;

/// <summary>
/// The body of the snapshot thread, which executes the node's requests one step at a time and reports the results. While the node is applying entries, the
/// thread rests for as long as it works, to leave CPU and disk to the writers. A save is not urgent, so it rests twice as long as it works, until the log grows
/// too fast for it. A transfer rests five times as long, because it also loads the network and a peer's disk.
/// </summary>
internal sealed class SnapshotLoop(SnapshotWork work, ISnapshotLoopHost host)
{
    private const int TransferRest = 5;

    /// <summary>Shorter rests are accumulated, because a wait takes at least about a millisecond.</summary>
    private static readonly TimeSpan RestMin = TimeSpan.FromMilliseconds(2);

    /// <summary>The longest rest, regardless of how long a step took.</summary>
    private static readonly TimeSpan RestMax = TimeSpan.FromMilliseconds(100);

    /// <summary>If the node has applied nothing for this long, there are no writers to rest for.</summary>
    private static readonly TimeSpan IdleTime = TimeSpan.FromMilliseconds(250);

    private TimeSpan _pendingRest;
    private long _appliedIndex;
    private TimeSpan _idleAt;

    /// <summary>Runs until a stop is requested, and then returns after the current step. An incomplete snapshot is not needed.</summary>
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

    /// <summary>Returns the time until there is work to do even if no request arrives.</summary>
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

    /// <summary>
    /// Adds to the rest that is owed, and rests if enough has accumulated. A transfer reads ahead in one long step and then takes several short ones, so the
    /// rest that exceeds <see cref="RestMax"/> is carried over to the short steps.
    /// </summary>
    private void Rest(TimeSpan time, bool carriesOver)
    {
        _pendingRest += time;
        if (_pendingRest < RestMin) return;
        var rest = TimeSpan.FromTicks(Math.Min(_pendingRest.Ticks, RestMax.Ticks));
        _pendingRest = carriesOver ? TimeSpan.FromTicks(Math.Min((_pendingRest - rest).Ticks, 4 * RestMax.Ticks)) : TimeSpan.Zero;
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

/// <summary>The thread that hosts a <see cref="SnapshotLoop"/>.</summary>
internal interface ISnapshotLoopHost
{
    TimeSpan Now { get; }

    /// <summary>The node's applied index, as of a recent pass.</summary>
    long AppliedIndex { get; }

    /// <inheritdoc cref="ILogLoopHost.Take"/>
    List<SnapshotRequest> Take(Func<TimeSpan> timeToWait, out bool isStopping);

    /// <summary>Waits for the given time. Only a stop ends the wait early; a submitted request does not.</summary>
    void Rest(TimeSpan time);

    void OnResult(SnapshotResult result);

    void OnScrubbed(ScrubStep step);
}
