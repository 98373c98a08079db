using DEngine.Protocol.Identity;

namespace DEngine.Protocol.Client;

/// <summary>What a <see cref="LeaseKeeper"/> wants done, in this order.</summary>
[Flags]
internal enum LeaseSteps : byte
{
    None = 0,

    /// <summary>Tell the holder that it cannot rely on the lease. Once.</summary>
    Lose = 1,

    /// <summary>The node has been silent for <see cref="LeaseKeeper.Patience"/>: see <see cref="ClientRouter.LeaveIfSilent"/>.</summary>
    LeaveNode = 2,

    /// <summary>Send a renewal, and name the tick's instant with its outcome.</summary>
    Renew = 4,

    Revoke = 8,
}

/// <summary>
/// Decides when a lease is renewed, when another node is asked, when the lease is lost, and for how long its revocation is owed. Pure, like the node.
/// One thread at a time; <see cref="Tick"/> follows every input.
/// </summary>
/// <remarks>
/// A lease of 6 s is renewed 2 s after the last successful renewal was sent. Without an answer, another renewal follows at 3 s, through another node if this one
/// is silent, and one more each second. At 5.4 s the lease is lost.
/// </remarks>
internal sealed class LeaseKeeper
{
    /// <summary>The share of the time to live that the client relies on. The rest is for clocks that drift and timers that are late.</summary>
    private const double TrustedShare = 0.9;

    private const int RevocationDoublingsMax = 3;

    /// <summary>A timer cannot wait for 50 days, so a longer lease is treated as one of this length.</summary>
    private static readonly TimeSpan CountedMax = TimeSpan.FromDays(30);

    private static readonly TimeSpan RetryPauseMax = TimeSpan.FromMilliseconds(250);

    /// <summary>A lease does not age while its cluster is down. So a revocation is owed for the time to live, and for an outage of this length.</summary>
    private static readonly TimeSpan OutageMax = TimeSpan.FromMinutes(10);

    private readonly TimeSpan _counted;
    private HistoryId _history;

    /// <summary>When the newest grant or renewal that succeeded was sent, and how long its answer took.</summary>
    private (TimeSpan SentAt, TimeSpan Took) _renewed;

    /// <summary>When the newest renewal was sent, while neither it has an outcome nor an earlier one has succeeded.</summary>
    private TimeSpan? _unansweredSince;

    /// <summary>The same for the first of the renewals that have had no outcome in a row.</summary>
    private TimeSpan _silentSince;

    private TimeSpan _renewAt;
    private TimeSpan? _revokeAt;
    private TimeSpan? _owedUntil;
    private int _revocations;
    private bool _isOver;

    /// <param name="timeToLive">As granted.</param>
    /// <param name="sentAt">When the grant was asked for.</param>
    /// <param name="history">Of the node that has granted it; none if that is not known.</param>
    /// <param name="now">When its answer came.</param>
    public LeaseKeeper(TimeSpan timeToLive, TimeSpan sentAt, HistoryId history, TimeSpan now)
    {
        _counted = timeToLive < CountedMax ? timeToLive : CountedMax;
        (_history, _renewed, _renewAt) = (history, (sentAt, now - sentAt), sentAt + Interval);
    }

    /// <summary>The holder has been told. It is final.</summary>
    public bool IsLost { get; private set; }

    /// <summary>For how long after it was sent a renewal keeps the lease.</summary>
    public TimeSpan TrustedTime => _counted * TrustedShare;

    /// <summary>How long before the store ends the lease its holder is told.</summary>
    public TimeSpan Margin => _counted - TrustedTime;

    /// <summary>How long a renewal may take before the next one is sent beside it: either may save the lease.</summary>
    public TimeSpan Patience => Interval / 2;

    /// <summary>Before a request that has failed is repeated.</summary>
    public TimeSpan RetryPause => Min(Interval / 8, RetryPauseMax);

    /// <summary>When the lease is lost unless another renewal succeeds.</summary>
    public TimeSpan TrustedUntil => _renewed.SentAt + TrustedTime;

    /// <summary>When <see cref="Tick"/> next has something to do; null: not before an input.</summary>
    public TimeSpan? NextDeadline => IsLost ? _revokeAt : Min(_renewAt, _renewed.SentAt + TrustedTime);

    private TimeSpan Interval => _counted / 3;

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

        if (_unansweredSince is null) _silentSince = now;

        // In a cluster that is slow as a whole, a change of node would only lose the answer. But the third renewal is the last that leaves time for a change.
        TimeSpan silence = now - _silentSince;
        bool isLate = silence > (silence < 2 * Patience ? 2 * _renewed.Took : _renewed.Took);
        (_unansweredSince, _renewAt) = (now, now + Patience);
        return isLate ? LeaseSteps.LeaveNode | LeaseSteps.Renew : LeaseSteps.Renew;
    }

    /// <summary>The store has renewed the lease, so it lives for its time from <paramref name="sentAt"/> at least.</summary>
    public void OnRenewed(TimeSpan sentAt, TimeSpan now)
    {
        if (sentAt > _renewed.SentAt) (_renewed, _unansweredSince, _renewAt) = ((sentAt, now - sentAt), null, sentAt + Interval);
    }

    /// <summary>A renewal has ended without the store's word. Only the deadline decides that the lease is lost.</summary>
    public void OnRenewalFailed(TimeSpan sentAt, TimeSpan now)
    {
        if (sentAt == _unansweredSince) (_unansweredSince, _renewAt) = (null, now + RetryPause);
    }

    /// <summary>A renewal has found no such lease.</summary>
    public void OnGone() => _isOver = true;

    /// <summary>
    /// A node has named its history. In another one the lease is lost, even if it exists: a restore or an accepted loss can bring keys back that were deleted,
    /// and renewals would keep them for ever.
    /// </summary>
    public void OnHistory(HistoryId history)
    {
        if (history.IsNone) return;
        _isOver |= (!_history.IsNone && history.Backup != _history.Backup) || (history.IsFormed && _history.IsFormed && history != _history);
        if (!_history.IsFormed) _history = history;
    }

    /// <summary>The holder is done with the lease: it is lost, and then revoked.</summary>
    public void Release(TimeSpan now)
    {
        if (_owedUntil is null) (_isOver, _revokeAt, _owedUntil) = (true, now, now + _counted + OutageMax);
    }

    /// <summary>A revocation has ended without the store's word, and another may succeed.</summary>
    public void OnRevocationFailed(TimeSpan now)
    {
        if (now < _owedUntil) _revokeAt = now + (RetryPauseMax * (1 << Math.Min(_revocations++, RevocationDoublingsMax)));
    }

    private static TimeSpan Min(TimeSpan left, TimeSpan right) => left < right ? left : right;
}
