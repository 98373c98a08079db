using DEngine.Configuration;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Engine;
using DEngine.Network.Limits;
using DEngine.Network.Service;
using DEngine.Protocol.KeyValue;
using DEngine.Threads;

namespace DEngine.Store;

/// <summary>
/// Holds a node's open watches, and runs the thread pool task that dispatches changes to them, and wakes them when they need a progress notification or must
/// end. Thread-safe.
/// </summary>
internal sealed class WatchHub : IDisposable
{
    /// <summary>While there are watches, the dispatcher checks at this interval for those that need a progress notification or must end.</summary>
    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// The maximum number of watches that get an early progress notification in one tick. It limits the cost of idle watches for a store that compacts
    /// constantly.
    /// </summary>
    private const int EarlyProgressMax = 25;

    private readonly WatchDispatcher<RealThreads> _dispatcher;
    private readonly Timer _timer;
    private readonly int _countMax;
    private readonly WatchLimitLog _limitLog;
    private volatile bool _isTickDue;
    private TimeSpan _nextProgressAt;
    private long _handledCompactRevision;
    private ulong _branch;
    private long _accessRevision;

    public WatchHub(IStore store, WatchOptions options, WatchGuard guard, WatchLimitLog limitLog, Action<Exception> onFatal)
    {
        (_countMax, Guard, _limitLog) = (options.MaxWatcherCount, guard, limitLog);
        ProgressInterval = TimeSpan.FromMilliseconds(options.HeartbeatIntervalMs) - TickInterval;
        _timer = new Timer(_ => OnTimer());
        _dispatcher = new(store, isUsed => _timer.Change(isUsed ? TickInterval : Timeout.InfiniteTimeSpan, TickInterval));
        store.OnChanged = _dispatcher.OnChanged;
        _ = VitalTask.RunAsync(DispatchAsync, onFatal);
    }

    public WatchGuard Guard { get; }

    public int Count => _dispatcher.Count;

    /// <summary>The interval between progress notifications. It is one tick shorter than the setting, because progress is sent on the next tick.</summary>
    public TimeSpan ProgressInterval { get; }

    /// <inheritdoc cref="WatchDispatcher{TThreads}.Newest"/>
    public PublishedRoot Newest => _dispatcher.Newest;

    /// <exception cref="OverloadedException">
    /// The node has reached its watch limit, and no other owner or connection has clearly more watches than the caller's.
    /// </exception>
    public OpenWatch Open(WatchRequest request, in RequestContext context)
    {
        Guard.ThrowIfRejected();
        if (Count >= _countMax && _limitLog.IsDue(Guard.Now)) _limitLog.Write(List());
        var watch = new OpenWatch(request, context.IsRemote, Guard.Now)
        {
            Connection = context.Connection ?? OpenWatch.EmbeddedConnection,
            Origin = context.Caller.Origin,
            Owner = Owner.Of(context.Caller, Guard.AccessState),
        };
        bool isOpen = _dispatcher.TryOpen(watch, _countMax)
            || (context.Caller.IsAdministratorIn(Guard.AccessState) && _dispatcher.TryOpen(watch, _countMax + WatchShares.Reserve));
        return isOpen ? watch : throw LimitError(
            $"This node has reached its limit of {_countMax} open watches. Close some watches, watch on another node, or increase "
            + "raft.watch.max_watcher_count.");
    }

    /// <inheritdoc cref="WatchDispatcher{TThreads}.Close"/>
    public void Close(OpenWatch watch) => _dispatcher.Close(watch);

    /// <inheritdoc cref="WatchDispatcher{TThreads}.Read"/>
    public bool Read(OpenWatch watch, WatchCursor cursor, List<WatchBatch> output)
    {
        Guard.ThrowIfEnded(watch);
        bool isBehind = _dispatcher.Read(watch, cursor, output);

        // Check for eviction after the read, because a read that is concurrent with the eviction may have skipped changes.
        return !watch.IsEvicted ? isBehind : throw LimitError(
            $"This watch was canceled to make room for another client's watch: the node has reached its limit of {_countMax} open watches, and this caller has "
            + "the most. Resume from the last revision on another node, use fewer watches, or increase raft.watch.max_watcher_count.");
    }

    /// <summary>Ends every watch, and the dispatcher. The store must still be open.</summary>
    public void Dispose()
    {
        Guard.Stop();
        _dispatcher.Stop();
        _timer.Dispose();
    }

    /// <summary>Returns a copy of the open watches, so that neither a report nor the application's logger runs under the dispatcher's lock.</summary>
    public OpenWatch[] List()
    {
        OpenWatch[] open = [];
        _dispatcher.Visit(watches => open = [.. watches]);
        return open;
    }

    private void OnTimer()
    {
        _isTickDue = true;
        _dispatcher.Signal.Set();
    }

    private async Task DispatchAsync()
    {
        while (!Guard.IsStopped)
        {
            await _dispatcher.Signal.WaitAsync().ConfigureAwait(false);
            _dispatcher.Walk();
            if (!_isTickDue) continue;
            _isTickDue = false;
            Guard.Probe();
            _dispatcher.Visit(Tick);
        }

        Dispose();
    }

    /// <summary>Wakes the watches that need attention. Each watch determines the reason on its own task.</summary>
    private void Tick(IReadOnlyCollection<OpenWatch> watches)
    {
        KeepAheadOfCompaction(watches);
        (TimeSpan now, ulong branch, bool isBehind) = (Guard.Now, Guard.Branch, Guard.IsBehind);
        long accessRevision = Guard.AccessRevision;
        bool wakesAll = Guard.EndsAll || branch != _branch || accessRevision != _accessRevision;
        if (!wakesAll && !isBehind && now < _nextProgressAt) return;
        (_branch, _accessRevision, _nextProgressAt) = (branch, accessRevision, now + ProgressInterval);
        foreach (OpenWatch watch in watches)
        {
            TimeSpan progressAt = watch.ProgressAt;
            if (wakesAll || progressAt <= now || Guard.IsOutdated(watch)) watch.Wake();
            if (progressAt > now && progressAt < _nextProgressAt) _nextProgressAt = progressAt;
        }
    }

    /// <summary>
    /// Sends early progress notifications to idle remote watches. A remote caller resumes from the last revision that was reported to it. Under heavy writes,
    /// the history covers less time than the progress interval, so an idle watch gets a notification as soon as that revision is in the older half of the
    /// history.
    /// </summary>
    private void KeepAheadOfCompaction(IReadOnlyCollection<OpenWatch> watches)
    {
        StoreHeader header = Newest.Header;
        if (header.CompactRevision == _handledCompactRevision) return;
        long middle = header.CompactRevision + ((header.Revision - header.CompactRevision) / 2);
        int left = EarlyProgressMax;
        foreach (OpenWatch watch in watches)
        {
            if (!watch.IsRemote || watch.ReportedRevision >= middle || watch.ProgressAt == TimeSpan.Zero) continue;
            if (left-- == 0) return;
            watch.ProgressAt = TimeSpan.Zero;
            watch.Wake();
        }

        _handledCompactRevision = header.CompactRevision;
    }

    private static OverloadedException LimitError(string message) => new(message) { IsWatchLimit = true };
}
