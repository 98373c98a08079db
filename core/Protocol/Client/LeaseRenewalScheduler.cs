using DEngine.Protocol.Identity;

namespace DEngine.Protocol.Client;

/// <summary>The actions that a <see cref="LeaseRenewalScheduler"/> requests, which must be performed in this order.</summary>
[Flags]
internal enum LeaseSteps : byte
{
    None = 0,

    /// <summary>Notify the holder that it can no longer rely on the lease. This is requested only once.</summary>
    Lose = 1,

    /// <summary>The node has been silent for <see cref="LeaseRenewalScheduler.RenewalTimeout"/>. See <see cref="ClientRouter.LeaveIfSilent"/>.</summary>
    LeaveNode = 2,

    /// <summary>Send a renewal, and report its outcome with the time of this tick.</summary>
    Renew = 4,

    Revoke = 8,
}

/// <summary>
/// Decides when a lease is renewed, when another node is tried, when the lease is lost, and for how long its revocation is retried. Like the node, this class
/// is pure. Use it from one thread at a time, and call <see cref="Tick"/> after every input.
/// </summary>
/// <remarks>
/// A lease of 6 s is renewed 2 s after the last successful renewal was sent. Without a response, another renewal follows at 3 s, through another node if this
/// one is silent, and then one more each second. At 5.4 s the lease is lost.
/// </remarks>
internal sealed class LeaseRenewalScheduler
{
    /// <summary>The fraction of the time to live that the client relies on. The rest is a margin for clock drift and late timers.</summary>
    private const double TrustedShare = 0.9;

    private const int RevocationDoublingsMax = 3;

    /// <summary>A timer cannot wait for 50 days, so a longer lease is treated as one of this length.</summary>
    private static readonly TimeSpan TimeToLiveMax = TimeSpan.FromDays(30);

    private static readonly TimeSpan RetryPauseMax = TimeSpan.FromMilliseconds(250);

    /// <summary>A lease does not age while its cluster is down, so a revocation is retried for the time to live plus an outage of this length.</summary>
    private static readonly TimeSpan OutageMax = TimeSpan.FromMinutes(10);

    private readonly TimeSpan _timeToLive;

    /// <summary>When the newest successful grant or renewal was sent, and how long its response took.</summary>
    private (TimeSpan SentAt, TimeSpan Took) _renewed;

    /// <summary>When the newest renewal was sent, or null once it has an outcome or an earlier renewal has succeeded.</summary>
    private TimeSpan? _pendingSince;

    /// <summary>When the first of the consecutive renewals without an outcome was sent.</summary>
    private TimeSpan _silentSince;

    private TimeSpan _renewAt;
    private TimeSpan? _revokeAt;
    private TimeSpan? _revokeRetriesUntil;
    private int _revocations;
    private bool _isOver;

    /// <param name="timeToLive">The time to live that was granted.</param>
    /// <param name="sentAt">When the grant request was sent.</param>
    /// <param name="history">The lineage of the node that granted the lease, or the default value if it is unknown.</param>
    /// <param name="now">When the response to the grant arrived.</param>
    public LeaseRenewalScheduler(TimeSpan timeToLive, TimeSpan sentAt, HistoryId history, TimeSpan now)
    {
        _timeToLive = timeToLive < TimeToLiveMax ? timeToLive : TimeToLiveMax;
        (History, _renewed, _renewAt) = (history, (sentAt, now - sentAt), sentAt + Interval);
    }

    /// <summary>The lineage that the lease belongs to. It no longer changes once it is that of a formed cluster.</summary>
    public HistoryId History { get; private set; }

    /// <summary>Whether the holder has been notified that the lease is lost. Once true, it stays true.</summary>
    public bool IsLost { get; private set; }

    /// <summary>How long the client relies on the lease after a successful renewal was sent.</summary>
    public TimeSpan TrustedTime => _timeToLive * TrustedShare;

    /// <summary>The minimum time between notifying the holder of the loss and the store ending the lease.</summary>
    public TimeSpan Margin => _timeToLive - TrustedTime;

    /// <summary>How long a renewal may take before another one is sent concurrently. Either of them may keep the lease alive.</summary>
    public TimeSpan RenewalTimeout => Interval / 2;

    /// <summary>The delay before a failed request is retried.</summary>
    public TimeSpan RetryPause => Min(Interval / 8, RetryPauseMax);

    /// <summary>When the lease is lost unless another renewal succeeds.</summary>
    public TimeSpan TrustedUntil => _renewed.SentAt + TrustedTime;

    /// <summary>When <see cref="Tick"/> next has work to do, or null if it has none until the next input.</summary>
    public TimeSpan? NextDeadline => IsLost ? _revokeAt : Min(_renewAt, _renewed.SentAt + TrustedTime);

    private TimeSpan Interval => _timeToLive / 3;

    public LeaseSteps Tick(TimeSpan now)
    {
        LeaseSteps steps = LeaseSteps.None;
        if (!IsLost && (_isOver || now >= _renewed.SentAt + TrustedTime)) (IsLost, steps) = (true, LeaseSteps.Lose);
        if (now >= _revokeAt)
        {
            _revokeAt = null;
            return steps | LeaseSteps.Revoke;
        }

        if (IsLost || now < _renewAt) return steps;

        if (_pendingSince is null) _silentSince = now;

        // If the whole cluster is slow, switching nodes would only lose the response. But the third renewal is the last one that leaves time for a switch, so
        // the threshold is lower from then on.
        TimeSpan silence = now - _silentSince;
        bool isLate = silence > (silence < 2 * RenewalTimeout ? 2 * _renewed.Took : _renewed.Took);
        (_pendingSince, _renewAt) = (now, now + RenewalTimeout);
        return isLate ? LeaseSteps.LeaveNode | LeaseSteps.Renew : LeaseSteps.Renew;
    }

    /// <summary>Records that the store has renewed the lease, which therefore lives for at least its time to live from <paramref name="sentAt"/>.</summary>
    public void OnRenewed(TimeSpan sentAt, TimeSpan now)
    {
        if (sentAt > _renewed.SentAt) (_renewed, _pendingSince, _renewAt) = ((sentAt, now - sentAt), null, sentAt + Interval);
    }

    /// <summary>Records that a renewal has ended without a reply from the store. This does not lose the lease; only the deadline does.</summary>
    public void OnRenewalFailed(TimeSpan sentAt, TimeSpan now)
    {
        if (sentAt == _pendingSince) (_pendingSince, _renewAt) = (null, now + RetryPause);
    }

    /// <summary>Records that a renewal found that the lease does not exist.</summary>
    public void OnGone() => _isOver = true;

    /// <summary>
    /// Records the lineage that a node has reported. In a different lineage the lease is lost even if it still exists, because a restore or an accepted data
    /// loss can bring back deleted keys, and renewals would keep them forever.
    /// </summary>
    public void OnHistory(HistoryId history)
    {
        if (history.IsNone) return;
        _isOver |= (!History.IsNone && history.Backup != History.Backup) || (history.IsFormed && History.IsFormed && history != History);
        if (!History.IsFormed) History = history;
    }

    /// <summary>Records that the holder is done with the lease, which is then reported as lost and revoked.</summary>
    public void Release(TimeSpan now)
    {
        if (_revokeRetriesUntil is null) (_isOver, _revokeAt, _revokeRetriesUntil) = (true, now, now + _timeToLive + OutageMax);
    }

    /// <summary>Records that a revocation has ended without a reply from the store, and schedules a retry unless the retry period is over.</summary>
    public void OnRevocationFailed(TimeSpan now)
    {
        if (now < _revokeRetriesUntil) _revokeAt = now + (RetryPauseMax * (1 << Math.Min(_revocations++, RevocationDoublingsMax)));
    }

    private static TimeSpan Min(TimeSpan left, TimeSpan right) => left < right ? left : right;
}
