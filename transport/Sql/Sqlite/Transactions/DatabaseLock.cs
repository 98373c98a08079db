using System.Diagnostics;
using DEngine.Core.StateMachine.Locks;
using DEngine.Protocol.Identity;
using DEngine.StateMachines;

namespace DEngine.Sqlite;

/// <summary>
/// Drives a database's <see cref="LockCoordinator"/> from callers, the replica and a timer. The timer has its own thread, so that the lock is renewed even
/// if callers block the whole thread pool. Thread-safe.
/// </summary>
internal sealed class DatabaseLock : ILockPort
{
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(5);

    private readonly object _state = new();
    private readonly long _startedAt = Stopwatch.GetTimestamp();

    /// <summary>The commands that the replica has applied, and not committed to its file yet.</summary>
    private readonly List<(LockRequest? Commit, int Kept)> _applied = [];

    /// <summary>The coordinator's output, which runs outside the lock because a failed send can call back immediately.</summary>
    private List<Action>? _output;
    private volatile LockView _view = new(WriteLock.Free, IsRunning: false, FeatureLevel.None);
    private TimeSpan _turnSeenAt;
    private LockCoordinator? _coordinator;
    private LockOptions? _options;
    private IWriteLockSender? _sender;
    private bool _hasTimer, _isTimerIdle, _isStopped;

    public LockView View => _view;

    /// <summary>Gets or sets a shorter <see cref="LockOptions.IdleLimit"/>. Only a test sets it, before the lock is first used.</summary>
    public TimeSpan? IdleLimit { get; set; }

    /// <summary>Gets the most <see cref="LockUser.Bytes"/> that one transaction may have.</summary>
    public int TransactionBytesMax => _options!.EntryBytesMax;

    public bool HasOpenTransaction
    {
        get
        {
            lock (_state) return _coordinator?.Open is not null;
        }
    }

    private TimeSpan Now => Stopwatch.GetElapsedTime(_startedAt);

    /// <summary>Lets this process send requests, so that it also ends the turn of a holder that has stopped. Only the first call has an effect.</summary>
    public void Attach(IWriteLockSender sender)
    {
        lock (_state)
        {
            if (_coordinator is not null) return;
            LockSenderSettings settings = sender.LockSettings;
            var options = new LockOptions(settings.CommandBytesMax - CommitCommand.OverheadBytes);
            TimeSpan lease = settings.ElectionTimeout > options.Lease ? settings.ElectionTimeout : options.Lease;
            _options = options with { Lease = lease, IdleLimit = IdleLimit ?? options.IdleLimit };
            (_sender, _coordinator) = (sender, new LockCoordinator(new LockOwner(settings.Node, (ulong)Random.Shared.NextInt64()), _options, this));
            if (_isStopped) _coordinator.Stop();
            else _coordinator.OnView(_view, Now);
        }

        Change(static (coordinator, now) => coordinator.Tick(now));
    }

    /// <summary>Returns the deadline for a wait that begins now.</summary>
    public TimeSpan DeadlineAfter(TimeSpan timeout) => timeout == Timeout.InfiniteTimeSpan ? TimeSpan.MaxValue : Now + timeout;

    /// <summary>Waits until a user has started. The caller must then pass it to <see cref="Leave"/> or <see cref="Commit"/>.</summary>
    public async ValueTask EnterAsync(LockWaiter user, bool blocks, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (Volatile.Read(ref _coordinator) is null) Attach(user.Via);
        Activity? span = LockSpans.StartWait(user.Via);
        span?.SetLock(Describe());
        Change((coordinator, now) => coordinator.Begin(user, now));
        using (cancellationToken.UnsafeRegister(_ => Leave(user), null))
        {
            if (blocks) user.Started.Task.GetAwaiter().GetResult();
            else await user.Started.Task.ConfigureAwait(false);
        }

        LockSpans.EndWait(span, user);
        if (user is { Stage: LockStage.Ended, Outcome: LockOutcome.Left }) cancellationToken.ThrowIfCancellationRequested();
        ThrowIfEnded(user);
    }

    /// <inheritdoc cref="LockCoordinator.Leave"/>
    public void Leave(LockWaiter user) => Change((coordinator, now) => coordinator.Leave(user, now));

    /// <inheritdoc cref="LockCoordinator.Commit"/>
    public void Commit(PendingTransaction transaction) => Change((coordinator, now) => coordinator.Commit(transaction, now));

    /// <summary>Throws unless a user is open.</summary>
    public void ThrowIfEnded(LockWaiter user)
    {
        lock (_state)
        {
            if (user.Stage != LockStage.Open) throw ErrorOf(user);
        }
    }

    public Exception ErrorOf(LockWaiter user) => TransactionErrors.Of(user, _options!);

    public LockStatus Describe()
    {
        lock (_state)
        {
            TimeSpan age = _view.Lock.Holder is null ? TimeSpan.Zero : Now - _turnSeenAt;
            return new LockStatus(_view.Lock, age, _coordinator?.WaitingCount ?? 0, (_coordinator?.Open as PendingTransaction)?.Origin);
        }
    }

    /// <summary>Returns the committing transactions whose changes the open one must see, and that the file lacks.</summary>
    public List<PendingTransaction> FindPredecessors(PendingTransaction transaction)
    {
        lock (_state)
        {
            ThrowIfEnded(transaction);
            return [.. _coordinator!.Committing.Cast<PendingTransaction>()];
        }
    }

    /// <summary>Keeps a transaction from counting as idle until the result is disposed of.</summary>
    public StatementScope EnterStatement(PendingTransaction transaction)
    {
        SetRunning(transaction, isRunning: true);
        return new StatementScope(this, transaction);
    }

    /// <summary>Records a command or migration that the replica has applied. See <see cref="LockCoordinator.OnPublished"/>.</summary>
    public void OnApplied(LockRequest? commit, int kept)
    {
        lock (_state)
        {
            if (commit is not null || _applied is not [.., (null, _)]) _applied.Add((commit, kept));
        }
    }

    /// <summary>Reports the applied commands. Call it when they are in the file, and before a trial can run on them.</summary>
    public void OnCommitted()
    {
        Change((coordinator, now) => _applied.ForEach(command => coordinator.OnPublished(command.Commit, command.Kept, now)));
        lock (_state) _applied.Clear();
    }

    /// <summary>Forgets the applied commands. The replica then halts, or applies them again.</summary>
    public void OnRolledBack()
    {
        lock (_state) _applied.Clear();
    }

    /// <inheritdoc cref="LockCoordinator.OnStalled"/>
    public void OnStalled(bool isStalled) => Change((coordinator, now) => coordinator.OnStalled(isStalled, now));

    /// <inheritdoc cref="IWriteLockObserver.OnCommitSkipped"/>
    public void OnCommitSkipped(LockRequest commit) =>
        Change((coordinator, now) => coordinator.OnSendFailed(commit, TransactionErrors.Canceled(), mayBeApplied: false, now));

    public void OnView(LockView view)
    {
        // A running replica has published everything. One that has halted has lost its unpublished commands.
        if (view.IsRunning) OnCommitted();
        lock (_state)
        {
            _applied.Clear();
            if (view.Lock.Turn != _view.Lock.Turn) _turnSeenAt = Now;
            _view = view;
        }

        Change((coordinator, now) => coordinator.OnView(view, now));
    }

    public void Stop()
    {
        lock (_state)
        {
            _isStopped = true;
            Monitor.Pulse(_state);
        }

        Change(static (coordinator, _) => coordinator.Stop());
    }

    void ILockPort.Send(LockRequest request, IReadOnlyList<LockUser> transactions) => (_output ??= []).Add(() =>
    {
        PendingTransaction[] group = [.. transactions.Cast<PendingTransaction>()];
        byte[]? commit = !request.IsCommit ? null
            : CommitCommand.Write(request, Array.TrueForAll(group, static one => one.OnlyDeletes), group.Select(static one => one.ToJson()));
        (group is [var first, ..] ? first.Via : _sender!).Send(request, commit, failure =>
            Change((coordinator, now) => coordinator.OnSendFailed(request, failure, failure is UnknownOutcomeException or not DEngineException, now)));
    });

    void ILockPort.OnStarted(LockUser user) => (_output ??= []).Add(() => ((LockWaiter)user).Started.TrySetResult());

    void ILockPort.OnEnded(LockUser user)
    {
        var waiter = (LockWaiter)user;
        if (user.Outcome == LockOutcome.TimedOut) waiter.Obstacle = DescribeHolder();
        waiter.Started.TrySetResult();
        waiter.Ended.SetResult();
    }

    private string DescribeHolder()
    {
        (LockStatus current, LockSenderSettings settings) = (Describe(), _sender!.LockSettings);
        if (!_view.IsRunning) return $"The database \"{settings.Name}\" has halted or is catching up on this node.";
        if (current.Holder is not { } holder) return $"The cluster has not granted the lock of \"{settings.Name}\" to this node yet.";
        string local = current.Origin is null ? "" : $", where a transaction is open that began {current.Origin}";
        return $"The lock of \"{settings.Name}\" has been held for {TransactionErrors.Seconds(current.Age)} s by node {holder.Value}{local}. "
            + $"Nodes in its queue: {current.Queue.Count()}.";
    }

    private void SetRunning(PendingTransaction transaction, bool isRunning)
    {
        lock (_state)
        {
            if (transaction.Stage == LockStage.Open) (transaction.IsRunningStatement, transaction.Since) = (isRunning, Now);
        }
    }

    private void Change(Action<LockCoordinator, TimeSpan> change)
    {
        List<Action>? output;
        lock (_state)
        {
            if (_coordinator is null) return;
            change(_coordinator, Now);
            (output, _output) = (_output, null);
            if (_coordinator.NeedsTicks && (!_hasTimer || _isTimerIdle)) WakeTimer();
        }

        output?.ForEach(static action => action());
    }

    private void WakeTimer()
    {
        if (!_hasTimer) new Thread(RunTimer) { IsBackground = true, Name = "DEngine write lock" }.UnsafeStart();
        (_hasTimer, _isTimerIdle) = (true, false);
        Monitor.Pulse(_state);
    }

    private void RunTimer()
    {
        while (true)
        {
            lock (_state)
            {
                if (_isStopped) return;
                _isTimerIdle = !_coordinator!.NeedsTicks;
                Monitor.Wait(_state, _isTimerIdle ? Timeout.InfiniteTimeSpan : TickInterval);
            }

            Change(static (coordinator, now) => coordinator.Tick(now));
        }
    }

    internal readonly struct StatementScope(DatabaseLock owner, PendingTransaction transaction) : IDisposable
    {
        public void Dispose() => owner.SetRunning(transaction, isRunning: false);
    }
}
