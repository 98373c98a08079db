using DEngine.Configuration;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Engine;
using DEngine.Protocol.KeyValue;
using DEngine.Threads;

namespace DEngine.Store;

/// <summary>
/// The open watches of a node, and their dispatcher. The loop signals that the store has changed; the dispatcher, a task of the pool, walks the new changes once
/// and wakes the watches that match; each of those reads its events from history on its own task. Any thread.
/// </summary>
internal sealed class WatchHub : IDisposable
{
    /// <summary>While there are watches, the dispatcher looks this often for those that are owed progress or have to end.</summary>
    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>Watches that get early progress in one tick. It bounds what idle watches cost a store that compacts all the time.</summary>
    private const int EarlyProgressMax = 25;

    private readonly Lock _gate = new();
    private readonly HashSet<OpenWatch> _watches = [];
    private readonly WatchIndex _index = new();
    private readonly AsyncSignal<RealThreads> _signal = new();
    private readonly IStore _store;
    private readonly Timer _timer;
    private readonly int _countMax;
    private volatile int _count;
    private volatile bool _isTickDue;

    /// <summary>Every open watch has been told of the changes up to here. Written behind the telling, so a reader may skip by it without the gate.</summary>
    private long _walkedRevision;

    /// <summary>A state that the dispatcher has not walked. It keeps changes that a compaction drops before the dispatcher gets to run.</summary>
    private PublishedRoot? _unwalked;
    private TimeSpan _nextProgressAt;
    private long _tendedCompactRevision;
    private ulong _branch;
    private long _accessRevision;

    public WatchHub(IStore store, WatchOptions options, WatchGuard guard, Action<Exception> onFatal)
    {
        (_store, _countMax, Guard) = (store, options.MaxWatcherCount, guard);
        ProgressInterval = TimeSpan.FromMilliseconds(options.HeartbeatIntervalMs) - TickInterval;
        _timer = new Timer(_ => OnTimer());
        store.OnChanged = OnChanged;
        _ = VitalTask.RunAsync(DispatchAsync, onFatal);
    }

    public WatchGuard Guard { get; }

    public int Count => _count;

    /// <summary>One tick shorter than the setting, because progress is sent at the next tick.</summary>
    public TimeSpan ProgressInterval { get; }

    /// <summary>The newest state, for its numbers and the keys of its changes only: values may be read inside <see cref="IStore.Read"/> alone.</summary>
    public PublishedRoot Newest => ReadStore(0, static (root, _) => root);

    /// <exception cref="OverloadedException">The node has as many watches as it may.</exception>
    public OpenWatch Open(WatchRequest request, bool isRemote)
    {
        var watch = new OpenWatch(request, isRemote, Guard.Now);
        lock (_gate)
        {
            Guard.ThrowIfRefused();
            if (_count >= _countMax)
                throw new OverloadedException($"This node has {_countMax} open watches, which is its limit. End some, watch at another node, or raise raft.watch.max_watcher_count.");
            _watches.Add(watch);
            _index.Add(watch);
            _count = _watches.Count;
            if (_count == 1) Resume();

            // The dispatcher does not go back: the watch looks through earlier changes itself.
            watch.OnFound(new RevisionSpan(1, _walkedRevision));
        }

        return watch;
    }

    /// <summary>May be called again. What the watch reads afterwards is incomplete, and must not be delivered.</summary>
    public void Close(OpenWatch watch)
    {
        lock (_gate)
        {
            if (!_watches.Remove(watch)) return;
            _index.Remove(watch);
            _count = _watches.Count;
            if (_count == 0) _timer.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }

        watch.Wake();
    }

    /// <summary>Adds the next batches of a watch. Its reader's task.</summary>
    /// <returns>Whether there is more to read. If not, the watch is woken when there is.</returns>
    /// <exception cref="DEngineException">The watch has ended.</exception>
    public bool Read(OpenWatch watch, WatchCursor cursor, List<WatchBatch> output)
    {
        Guard.ThrowIfEnded(watch);
        Skip(watch, cursor);
        while (true)
        {
            (StoreStatus status, bool isBehind, long compactRevision) = ReadStore(
                (cursor, output), static (root, read) => (read.cursor.Read(root, read.output), read.cursor.IsBehind(root), root.Header.CompactRevision));
            if (status == StoreStatus.Ok)
            {
                Skip(watch, cursor);
                return isBehind;
            }

            // The dispatcher may only be late in finding that nothing which was compacted matches.
            Walk();
            Skip(watch, cursor);
            if (status != StoreStatus.Compacted || cursor.NextRevision < compactRevision) throw StoreErrors.Of(status, compactRevision);
        }
    }

    /// <summary>Ends every watch, and the dispatcher. The store must still be open.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            Guard.Stop();
            _timer.Dispose();
            foreach (OpenWatch watch in _watches) watch.Wake();
        }

        _signal.Set();
    }

    private TResult ReadStore<TArgument, TResult>(TArgument argument, Func<PublishedRoot, TArgument, TResult> read)
    {
        try
        {
            return _store.ReadChanges(argument, read);
        }
        catch (ObjectDisposedException)
        {
            throw new NotReadyException(NodeCondition.Stopped);
        }
    }

    private void Skip(OpenWatch watch, WatchCursor cursor) => watch.Skip(cursor, Volatile.Read(ref _walkedRevision));

    /// <summary>The loop's thread.</summary>
    private void OnChanged()
    {
        // With the fence in Resume: either the loop sees the first watch, or that watch sees this state.
        Interlocked.MemoryBarrier();
        if (_count == 0 || Guard.IsStopped) return;
        PublishedRoot root = Newest;
        if (Volatile.Read(ref _unwalked) is not { } older || older.Header.CompactRevision == root.Header.CompactRevision) Volatile.Write(ref _unwalked, root);
        _signal.Set();
    }

    private void OnTimer()
    {
        _isTickDue = true;
        _signal.Set();
    }

    /// <summary>The first watch has been opened. Without watches the loop signals nothing, and the timer stands still.</summary>
    private void Resume()
    {
        Interlocked.MemoryBarrier();
        Volatile.Write(ref _walkedRevision, Newest.AppliedIndex);
        _timer.Change(TickInterval, TickInterval);
    }

    private async Task DispatchAsync()
    {
        while (!Guard.IsStopped)
        {
            await _signal.WaitAsync().ConfigureAwait(false);
            Walk();
            if (_isTickDue) Tick();
        }

        Dispose();
    }

    private void Walk()
    {
        lock (_gate)
        {
            if (Guard.IsStopped) return;

            // In this order: the other way round, a state could be left behind that has what the newest has lost.
            PublishedRoot newest = Newest;
            if (Interlocked.Exchange(ref _unwalked, null) is { } unwalked) Walk(unwalked);
            Walk(newest);
        }
    }

    private void Walk(PublishedRoot root)
    {
        if (_count == 0 || root.AppliedIndex <= _walkedRevision) return;

        // A snapshot or a compaction has taken changes that were never walked. Any watch may have matched them.
        long keptRevision = Math.Min(root.Header.CompactRevision, root.Changes.FirstRevision);
        if (keptRevision > _walkedRevision + 1)
        {
            foreach (OpenWatch watch in _watches) watch.OnFound(new RevisionSpan(_walkedRevision + 1, keptRevision - 1));
        }

        _index.Dispatch(root.Changes, _walkedRevision + 1);
        Volatile.Write(ref _walkedRevision, root.AppliedIndex);
    }

    /// <summary>Only wakes. Each watch finds out on its own task why.</summary>
    private void Tick()
    {
        _isTickDue = false;
        Guard.ListenForLeader();
        KeepAheadOfCompaction();
        (TimeSpan now, ulong branch, bool isLeaderless) = (Guard.Now, Guard.Branch, Guard.IsLeaderless);
        long accessRevision = Guard.AccessRevision;
        bool wakesAll = Guard.EndsAll || branch != _branch || accessRevision != _accessRevision;
        if (!wakesAll && !isLeaderless && now < _nextProgressAt) return;
        (_branch, _accessRevision, _nextProgressAt) = (branch, accessRevision, now + ProgressInterval);
        lock (_gate)
        {
            foreach (OpenWatch watch in _watches)
            {
                TimeSpan progressAt = watch.ProgressAt;
                if (wakesAll || progressAt <= now || (isLeaderless && watch.IsRemote)) watch.Wake();
                if (progressAt > now && progressAt < _nextProgressAt) _nextProgressAt = progressAt;
            }
        }
    }

    /// <summary>
    /// A remote caller resumes where it was last told to be. Under heavy writes history is shorter than the interval of progress, so an idle watch gets progress
    /// as soon as that place is in the older half of history.
    /// </summary>
    private void KeepAheadOfCompaction()
    {
        lock (_gate)
        {
            if (Guard.IsStopped) return;
            StoreHeader header = Newest.Header;
            if (header.CompactRevision == _tendedCompactRevision) return;
            long middle = header.CompactRevision + ((header.Revision - header.CompactRevision) / 2);
            int left = EarlyProgressMax;
            foreach (OpenWatch watch in _watches)
            {
                if (!watch.IsRemote || watch.ToldRevision >= middle || watch.ProgressAt == TimeSpan.Zero) continue;
                if (left-- == 0) return;
                watch.ProgressAt = TimeSpan.Zero;
                watch.Wake();
            }

            _tendedCompactRevision = header.CompactRevision;
        }
    }
}
