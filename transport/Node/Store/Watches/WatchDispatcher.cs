using DEngine.Core.StateMachine.KeyValue;
using DEngine.Engine;
using DEngine.Protocol.KeyValue;
using DEngine.Runtime.Threads;
using DEngine.Threads;

namespace DEngine.Store;

/// <summary>
/// Passes changes from the event loop to watches. The loop signals that the store has changed. One task then walks the new changes once, and wakes the watches
/// that match. Each of those reads its events from the history on its own task. Thread-safe.
/// </summary>
/// <param name="store">The store. Its <see cref="IStore.OnChanged"/> must be set to <see cref="OnChanged"/>.</param>
/// <param name="onUse">
/// Called under the lock with true when the first watch opens, and with false when the last one closes, until <see cref="Stop"/> is called.
/// </param>
internal sealed class WatchDispatcher<TThreads>(IStore store, Action<bool> onUse)
    where TThreads : struct, IThreads
{
    private readonly Gate<TThreads> _gate = new();
    private readonly HashSet<OpenWatch> _watches = [];
    private readonly WatchIndex _index = new();
    private readonly WatchShares _shares = new();

    /// <summary>Evicted watches whose readers have not closed them yet. A reader that stalls keeps its memory, so they have a limit too.</summary>
    private readonly HashSet<OpenWatch> _evicted = [];
    private volatile int _count;
    private volatile bool _isStopped;

    /// <summary>
    /// The revision up to which every open watch has been notified of changes. It is written after the notifications, so a reader can use it to skip ahead
    /// without taking the lock.
    /// </summary>
    private long _walkedRevision;

    /// <summary>A state that has not been walked yet. It retains the changes that a compaction discards before the walk runs.</summary>
    private PublishedRoot? _unwalked;

    /// <summary>Set when <see cref="Walk()"/> has work.</summary>
    public AsyncSignal<RealThreads> Signal { get; } = new();

    public int Count => _count;

    /// <summary>The newest state. Use it only for its counters and the keys of its changes, because reading values requires a read view.</summary>
    public PublishedRoot Newest
    {
        get
        {
            TThreads.Step();
            return store.Newest;
        }
    }

    /// <returns>False if the limit is reached and no watch can be evicted.</returns>
    /// <exception cref="NotReadyException">The dispatcher has been stopped.</exception>
    public bool TryOpen(OpenWatch watch, int countMax)
    {
        using Gate<TThreads>.Held held = _gate.Hold();
        if (_isStopped) throw new NotReadyException(NodeCondition.Stopped);
        if (_count >= countMax)
        {
            if (_evicted.Count >= countMax || _shares.FindWatchToEvict(watch) is not { } evicted) return false;
            evicted.IsEvicted = true;
            _evicted.Add(evicted);
            Remove(evicted);
            evicted.Wake();
        }

        _watches.Add(watch);
        _index.Add(watch);
        _shares.Add(watch);
        TThreads.Step();
        _count = _watches.Count;
        if (_count == 1) Resume();

        // The dispatcher never walks backward, so the watch has to search earlier changes itself.
        watch.OnFound(new RevisionSpan(1, _walkedRevision));
        return true;
    }

    /// <summary>Closes a watch. It can be called more than once. Anything that the watch reads afterwards is incomplete, and must not be delivered.</summary>
    public void Close(OpenWatch watch)
    {
        using (_gate.Hold())
        {
            _evicted.Remove(watch);
            if (!_watches.Contains(watch)) return;
            Remove(watch);
            TThreads.Step();
            _count = _watches.Count;
            if (_count == 0 && !_isStopped) onUse(false);
        }

        watch.Wake();
    }

    /// <summary>Adds a watch's next batches to <paramref name="output"/>. Called on the task of the watch's reader.</summary>
    /// <returns>Whether there is more to read. If not, the watch is woken when there is.</returns>
    /// <exception cref="DEngineException">The watch has ended.</exception>
    /// <exception cref="StoreReleasedException">Nothing was read, and the watch may try again.</exception>
    public bool Read(OpenWatch watch, WatchCursor cursor, List<WatchBatch> output)
    {
        Skip(watch, cursor);
        while (true)
        {
            (StoreStatus status, bool isBehind, long compactRevision) = ReadStore(
                (cursor, output), static (root, read) => (read.cursor.Read(root, read.output), read.cursor.IsBehind(root), root.Header.CompactRevision),
                cursor.NeedsTrees);
            if (status == StoreStatus.Ok)
            {
                Skip(watch, cursor);
                return isBehind;
            }

            // The dispatcher may simply not have determined yet that none of the compacted changes match.
            Walk();
            Skip(watch, cursor);
            if (status != StoreStatus.Compacted || cursor.NextRevision < compactRevision) throw StoreErrors.Of(status, compactRevision);
        }
    }

    /// <summary>Signals that the store has changed. Called on the event loop.</summary>
    public void OnChanged()
    {
        // Together with the barrier in Resume, this ensures that either the loop sees the first watch, or that watch sees this state.
        Interlocked.MemoryBarrier();
        TThreads.Step();
        if (_count == 0 || _isStopped) return;
        PublishedRoot root = Newest;
        if (Volatile.Read(ref _unwalked) is not { } older || older.Header.CompactRevision == root.Header.CompactRevision)
        {
            TThreads.Step();
            Volatile.Write(ref _unwalked, root);
        }

        TThreads.Step();
        Signal.Set();
    }

    /// <summary>Notifies the watches of the changes since the last walk.</summary>
    public void Walk()
    {
        using Gate<TThreads>.Held held = _gate.Hold();
        if (_isStopped) return;

        // Read the newest state first. In the opposite order, a state could stay unwalked although it has changes that the newest state has lost.
        PublishedRoot newest = Newest;
        TThreads.Step();
        if (Interlocked.Exchange(ref _unwalked, null) is { } unwalked) Walk(unwalked);
        Walk(newest);
    }

    /// <summary>Passes the open watches to a callback under the lock, during which the store stays open. Does nothing after <see cref="Stop"/>.</summary>
    public void Visit(Action<IReadOnlyCollection<OpenWatch>> visit)
    {
        using Gate<TThreads>.Held held = _gate.Hold();
        if (!_isStopped) visit(_watches);
    }

    /// <summary>Wakes every watch and the walking task, and prevents new watches from being opened. The store must still be open.</summary>
    public void Stop()
    {
        using (_gate.Hold())
        {
            _isStopped = true;
            foreach (OpenWatch watch in _watches) watch.Wake();
        }

        Signal.Set();
    }

    private void Remove(OpenWatch watch)
    {
        _watches.Remove(watch);
        _index.Remove(watch);
        _shares.Remove(watch);
    }

    private TResult ReadStore<TArgument, TResult>(TArgument argument, Func<PublishedRoot, TArgument, TResult> read, bool needsTrees)
    {
        try
        {
            TThreads.Step();
            return store.Read(argument, read, needsTrees ? ViewOptions.None : ViewOptions.WithoutTrees);
        }
        catch (ObjectDisposedException closed) when (closed is not StoreReleasedException)
        {
            throw new NotReadyException(NodeCondition.Stopped);
        }
    }

    private void Skip(OpenWatch watch, WatchCursor cursor)
    {
        TThreads.Step();
        long walkedRevision = Volatile.Read(ref _walkedRevision);
        TThreads.Step();
        watch.Skip(cursor, walkedRevision);
    }

    /// <summary>Resumes dispatching when the first watch has been opened. While there are no watches, the event loop signals nothing.</summary>
    private void Resume()
    {
        Interlocked.MemoryBarrier();
        Volatile.Write(ref _walkedRevision, Newest.AppliedIndex);
        onUse(true);
    }

    private void Walk(PublishedRoot root)
    {
        if (_count == 0 || root.IsReleased || root.AppliedIndex <= _walkedRevision) return;

        // A snapshot or a compaction has removed changes that were never walked. Any watch may have matched them.
        long keptRevision = Math.Min(root.Header.CompactRevision, root.Changes.FirstRevision);
        if (keptRevision > _walkedRevision + 1)
        {
            foreach (OpenWatch watch in _watches) watch.OnFound(new RevisionSpan(_walkedRevision + 1, keptRevision - 1));
        }

        TThreads.Step();
        _index.Dispatch(root.Changes, _walkedRevision + 1);
        TThreads.Step();
        Volatile.Write(ref _walkedRevision, root.AppliedIndex);
    }
}
