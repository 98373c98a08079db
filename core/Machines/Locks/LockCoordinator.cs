using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Locks;

/// <summary>
/// One process's side of a <see cref="WriteLock"/>. It queues the local transactions and writes, asks for turns, sends their commits, and ends the turn of a
/// holder that has become silent. It does no I/O, takes the time as an argument, and is not thread-safe.
/// </summary>
/// <remarks>
/// The owner runs the statements of the open transaction on the local replica's published state, plus the changes of <see cref="Committing"/>. Whenever the
/// replica publishes commands, the owner must pass them to <see cref="OnPublished"/> before another statement runs.
/// </remarks>
internal sealed class LockCoordinator(LockOwner self, LockOptions options, ILockPort port)
{
    private readonly WaitingUsers _transactions = new(port), _writes = new(port);
    private ExclusiveTurn? _turn;

    /// <summary>The number of writes that have waited for the lock, and are now being sent.</summary>
    private int _openWrites;

    /// <summary>When this process first saw the current turn, and its last renewal.</summary>
    private TimeSpan _turnSeenAt, _renewalSeenAt;

    /// <summary>When this process last sent a renewal, release or expiration for the current turn, or null if it has sent none.</summary>
    private TimeSpan? _sentAt;

    /// <summary>Until this time, a transaction starts only when the previous one has its outcome.</summary>
    private TimeSpan _separatesUntil;

    /// <summary>Whether this process has sent an entry that ends its current turn.</summary>
    private bool _isReleased;
    private bool _isStopped;
    private bool _isStalled;

    /// <summary>When the local replica was last known to be busy with a long command.</summary>
    private TimeSpan _stalledAt = TimeSpan.MinValue;

    public LockView View { get; private set; } = new(WriteLock.Free, IsRunning: false, FeatureLevel.None);

    /// <inheritdoc cref="ExclusiveTurn.Committing"/>
    public IReadOnlyList<LockUser> Committing => _turn?.Committing ?? [];

    /// <inheritdoc cref="ExclusiveTurn.Open"/>
    public LockUser? Open => _turn?.Open;

    public int WaitingCount => _transactions.Count + _writes.Count;

    /// <summary>Whether the owner must call <see cref="Tick"/> every few milliseconds.</summary>
    public bool NeedsTicks => !_isStopped && (WaitingCount > 0 || Lock.Holder is not null);

    private WriteLock Lock => View.Lock;

    private bool IsHolder => Lock.Holder?.Owner == self;

    /// <summary>Queues a user. The port learns when it starts or ends.</summary>
    public void Begin(LockUser user, TimeSpan now)
    {
        user.Since = now;
        if (_isStopped) user.End(LockOutcome.Stopped, port);
        else QueueOf(user.IsTransaction).Add(user);
        Tick(now);
    }

    /// <summary>Commits the open transaction, whose <see cref="LockUser.Bytes"/> must be set. It does nothing if the transaction has ended.</summary>
    /// <remarks>Even a transaction without changes needs an entry, because its turn may have ended before it read.</remarks>
    public void Commit(LockUser transaction, TimeSpan now)
    {
        if (transaction.Stage == LockStage.Open) _turn!.Commit(transaction, now);
        Tick(now);
    }

    /// <summary>Stops a wait, rolls back an open transaction, or ends a write that has been sent. It does nothing in a later stage.</summary>
    public void Leave(LockUser user, TimeSpan now)
    {
        if (user.Stage == LockStage.Waiting)
        {
            QueueOf(user.IsTransaction).End(user, LockOutcome.Left);
        }
        else if (user is { Stage: LockStage.Open, IsTransaction: true })
        {
            _turn!.EndOpen(LockOutcome.Left);
        }
        else if (user.Stage == LockStage.Open)
        {
            _openWrites--;
            user.End(LockOutcome.Left, port);
        }

        Tick(now);
    }

    /// <summary>Handles a command that the local replica has applied and published. Call it in the order of the log, and before <see cref="OnView"/>.</summary>
    /// <param name="commit">The request of a commit, or null for any other command or migration.</param>
    /// <param name="kept">How many of a commit's transactions have taken effect.</param>
    /// <param name="now">The current time.</param>
    public void OnPublished(LockRequest? commit, int kept, TimeSpan now)
    {
        if (_turn is null) return;

        // Any other command means that the turn has ended.
        if (commit is not null && commit == _turn.InFlight) _turn.OnApplied(kept, now);
        else _turn.Abandon(LockOutcome.LostLock);
    }

    public void OnView(LockView view, TimeSpan now)
    {
        (WriteLock before, View) = (Lock, view);
        if (!view.IsRunning) _turn?.Abandon(LockOutcome.Unknown);
        if (Lock.RenewedIndex != before.RenewedIndex) _renewalSeenAt = now;
        if (Lock.Turn != before.Turn)
        {
            _turn?.Abandon(LockOutcome.LostLock);
            _turn = IsHolder && !Lock.AdmitsWrites && view.IsRunning && Lock.Sequence == 0 ? new ExclusiveTurn(options, port, now) : null;
            (_turnSeenAt, _sentAt, _isReleased) = (now, null, false);
        }

        bool isInStep = _isStopped || _turn is not { IsAbandoned: false } || _turn.Sequence == Lock.Sequence;
        Invariant.Holds(isInStep, "a running replica applies every commit that the lock accepts (U20)", _turn?.Sequence, Lock.Sequence);
        foreach (LockPlace place in Lock.Places)
        {
            if (place.Owner == self && place.AskedAt >= QueueOf(place.IsExclusive).AskedAt) QueueOf(place.IsExclusive).AskedAt = null;
        }

        Tick(now);
    }

    /// <summary>
    /// Records whether the local replica is busy with a long command. Its view is then outdated, so this process would notice neither a turn that it gets, nor
    /// the renewals of another. That command may be its own commit, which has no timeout while it runs.
    /// </summary>
    public void OnStalled(bool isStalled, TimeSpan now)
    {
        if (isStalled || _isStalled) _stalledAt = _renewalSeenAt = now;
        _isStalled = isStalled;
        Tick(now);
    }

    /// <summary>Handles an entry that the cluster has rejected, or whose outcome the node could not learn in time.</summary>
    /// <param name="request">The request that was passed to the port.</param>
    /// <param name="cause">The error for the users that depended on the entry.</param>
    /// <param name="mayBeApplied">False if the entry will certainly never be applied.</param>
    /// <param name="now">The current time.</param>
    public void OnSendFailed(LockRequest request, Exception cause, bool mayBeApplied, TimeSpan now)
    {
        if (request == _turn?.InFlight)
        {
            // A full disk keeps rejecting inserts, which must not take the deletions with them that would free space.
            if (!mayBeApplied) _separatesUntil = now + options.CommitTimeout;

            // The release that follows makes the log decide an unknown outcome.
            _turn.Abandon(mayBeApplied ? null : LockOutcome.Rejected, cause);
        }
        else if (!request.IsCommit)
        {
            _transactions.EndAll(user => user.Since <= request.SentAt, LockOutcome.Rejected, cause);
            _writes.EndAll(user => user.Since <= request.SentAt, LockOutcome.Rejected, cause);
        }

        Tick(now);
    }

    /// <summary>Ends all users because the node has stopped. Other processes then expire the turn.</summary>
    public void Stop()
    {
        _isStopped = true;
        _turn?.Abandon(LockOutcome.Unknown);
        _transactions.EndAll(static _ => true, LockOutcome.Stopped);
        _writes.EndAll(static _ => true, LockOutcome.Stopped);
    }

    public void Tick(TimeSpan now)
    {
        if (_isStopped) return;
        _transactions.EndLate(now);
        _writes.EndLate(now);
        if (Lock.AdmitsWrites) StartWrites(now);
        if (_turn?.InFlight is { } commit && now - options.CommitTimeout >= Later(commit.SentAt, _stalledAt)) _turn.Abandon(LockOutcome.Unknown);
        if (_turn is { IsAbandoned: false }) RunTurn(_turn, now);
        else if (IsHolder) ReleaseIfDone(now);
        else if (Lock.Holder is not null && now - _renewalSeenAt >= options.Lease && IsEndDue(now)) Send(LockAction.Expire, now);
        if (TakeWants(now) is not LockWants.None and var wants) port.Send(new LockRequest(LockAction.Acquire, self, now) { Wants = wants }, []);
    }

    private static TimeSpan Later(TimeSpan one, TimeSpan other) => one > other ? one : other;

    private WaitingUsers QueueOf(bool isExclusive) => isExclusive ? _transactions : _writes;

    private bool IsDue(TimeSpan? sentAt, TimeSpan now) => sentAt is null || now - sentAt >= options.ResendInterval;

    /// <summary>
    /// Returns whether to send a release or an expiration. Unless a local user waits, the pauses double, so that a replica that is stuck does not fill the log.
    /// </summary>
    private bool IsEndDue(TimeSpan now) => _sentAt is not { } sentAt || (IsDue(sentAt, now) && (WaitingCount > 0 || now - sentAt >= sentAt - _renewalSeenAt));

    private void StartWrites(TimeSpan now)
    {
        while (_writes.First?.BlockedBy < Lock.Turn)
        {
            LockUser write = _writes.TakeFirst();
            write.Enter(LockStage.Open, now);
            _openWrites++;
            port.OnStarted(write);
        }
    }

    private void RunTurn(ExclusiveTurn turn, TimeSpan now)
    {
        TimeSpan askedAt = Lock.Holder!.Value.AskedAt;
        bool mayStart = !_isReleased && (now >= _separatesUntil || turn.Committing.Count == 0);
        bool isWanted = Lock.Places.Length > 1 || _writes.Count > 0;
        if (turn.Open is { IsRunningStatement: false } open && (isWanted || _transactions.Count > 0) && now - open.Since >= options.IdleLimit)
            turn.EndOpen(LockOutcome.Idle);

        // Others wait a whole lease after a renewal, so the turn was still valid when this transaction was requested. Even if it never commits, it then reads
        // nothing stale.
        if (mayStart && _transactions.First?.Since <= askedAt + (options.Lease / 2) && turn.CanStart(isWanted, now))
            turn.Start(_transactions.TakeFirst(), now);

        bool isEnding = turn.IsEnding(isWanted, hasWaiters: _transactions.Count > 0, now);
        if (turn.CountSendable(now) is > 0 and var count)
        {
            var commit = new LockRequest(LockAction.Commit, self, now) { Turn = Lock.Turn, Sequence = turn.Sequence };
            if (isEnding && count == turn.Committing.Count) Release(commit with { Action = LockAction.FinalCommit }, count);
            else turn.Send(commit, count);
        }
        else if (turn.Committing.Count == 0 && (isEnding || _isReleased))
        {
            // After a final commit, the turn has ended although the view may not show that yet.
            if (turn.Sequence == Lock.Sequence) ReleaseIfDone(now);
        }
        else if (IsDue(askedAt, now) && IsDue(_sentAt, now))
        {
            Send(LockAction.Renew, now);
        }
    }

    /// <summary>Ends this process's turn. A shared turn lasts until the writes that have waited for it are done, but not for long.</summary>
    private void ReleaseIfDone(TimeSpan now)
    {
        if (_isReleased ? !IsEndDue(now) : Lock.AdmitsWrites && _openWrites > 0 && !IsDue(_turnSeenAt, now)) return;
        Release(new LockRequest(LockAction.Release, self, now) { Turn = Lock.Turn }, count: 0);
    }

    private void Release(LockRequest request, int count)
    {
        TimeSpan now = request.SentAt;
        (_isReleased, _sentAt) = (true, now);

        // If nothing else waits, the lock will be free, so the writes can follow the release immediately.
        bool becomesFree = Lock.Places.Length == 1 && _transactions.Count == 0 && _writes.First?.BlockedBy < Lock.Turn;
        request = request with { Wants = becomesFree ? LockWants.None : TakeWants(now) };
        if (request.IsCommit) _turn!.Send(request, count);
        else port.Send(request, []);
        if (becomesFree) StartWrites(now);
    }

    private void Send(LockAction action, TimeSpan now)
    {
        _sentAt = now;
        port.Send(new LockRequest(action, self, now) { Turn = Lock.Turn, RenewedIndex = Lock.RenewedIndex }, []);
    }

    /// <summary>Returns the places that the waiting users lack, and records that they are being requested. A holder requests them with its release.</summary>
    private LockWants TakeWants(TimeSpan now)
    {
        if (_isStalled || (_turn is { IsAbandoned: false } && !_isReleased)) return LockWants.None;
        return (Lacks(isExclusive: false) ? LockWants.Writes : 0) | (View.IsRunning && Lacks(isExclusive: true) ? LockWants.Transactions : 0);

        bool Lacks(bool isExclusive)
        {
            WaitingUsers queue = QueueOf(isExclusive);
            if (queue.Count == 0 || Lock.FindWaiting(self, isExclusive) > 0 || !IsDue(queue.AskedAt, now)) return false;
            queue.AskedAt = now;
            return true;
        }
    }
}
