using DEngine.Core.StateMachine.KeyValue;
using DEngine.Engine;
using DEngine.Protocol.KeyValue;
using DEngine.Runtime.Threads;
using DEngine.Threads;

namespace DEngine.Store;

/// <summary>
/// Hands changes from the loop to watches. The loop signals that the store has changed; one task walks the new changes once, and wakes the watches that match;
/// each of those reads its events from history on its own task. Any thread.
/// </summary>
/// <param name="store">Its <see cref="IStore.OnChanged"/> has to be <see cref="OnChanged"/>.</param>
/// <param name="onUse">Told under the gate when the first watch opens (true) and the last one closes (false), until <see cref="Stop"/>.</param>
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

    /// <summary>Every open watch has been told of the changes up to here. Written behind the telling, so a reader may skip by it without the gate.</summary>
    private long _walkedRevision;

    /// <summary>A state that has not been walked. It keeps changes that a compaction drops before the walk gets to run.</summary>
    private PublishedRoot? _unwalked;

    /// <summary>Set when <see cref="Walk()"/> has work.</summary>
    public AsyncSignal<RealThreads> Signal { get; } = new();

    public int Count => _count;

    /// <summary>The newest state, for its numbers and the keys of its changes only: values need a view.</summary>
    public PublishedRoot Newest
    {
        get
        {
            TThreads.Step();
            return store.Newest;
        }
    }

    /// <returns>False: so many are open already, and none gives way.</returns>
    /// <exception cref="NotReadyException">It has been stopped.</exception>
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

        // The walk does not go back: the watch looks through earlier changes itself.
        watch.OnFound(new RevisionSpan(1, _walkedRevision));
        return true;
    }

    /// <summary>May be called again. What the watch reads afterwards is incomplete, and must not be delivered.</summary>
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

    /// <summary>Adds the next batches of a watch. Its reader's task.</summary>
    /// <returns>Whether there is more to read. If not, the watch is woken when there is.</returns>
    /// <exception cref="DEngineException">The watch has ended.</exception>
    /// <exception cref="StoreReleasedException">Nothing was read, and the watch may try again.</exception>
    public bool Read(OpenWatch watch, WatchCursor cursor, List<WatchBatch> output)
    {
        Skip(watch, cursor);
        while (true)
        {
            (StoreStatus status, bool isBehind, long compactRevision) = ReadStore(
                (cursor, output), static (root, read) => (read.cursor.Read(root, read.output), read.cursor.IsBehind(root), root.Header.CompactRevision), cursor.NeedsTrees);
            if (status == StoreStatus.Ok)
            {
                Skip(watch, cursor);
                return isBehind;
            }

            // The walk may only be late in finding that nothing which was compacted matches.
            Walk();
            Skip(watch, cursor);
            if (status != StoreStatus.Compacted || cursor.NextRevision < compactRevision) throw StoreErrors.Of(status, compactRevision);
        }
    }

    /// <summary>The loop's thread.</summary>
    public void OnChanged()
    {
        // With the fence in Resume: either the loop sees the first watch, or that watch sees this state.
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

    /// <summary>Tells the watches of the changes since the last walk.</summary>
    public void Walk()
    {
        using Gate<TThreads>.Held held = _gate.Hold();
        if (_isStopped) return;

        // In this order: the other way round, a state could be left behind that has what the newest has lost.
        PublishedRoot newest = Newest;
        TThreads.Step();
        if (Interlocked.Exchange(ref _unwalked, null) is { } unwalked) Walk(unwalked);
        Walk(newest);
    }

    /// <summary>Shows the open watches under the gate, during which the store is open; not after <see cref="Stop"/>.</summary>
    public void Visit(Action<IReadOnlyCollection<OpenWatch>> visit)
    {
        using Gate<TThreads>.Held held = _gate.Hold();
        if (!_isStopped) visit(_watches);
    }

    /// <summary>Wakes every watch and the walking task, and opens no more. The store must still be open.</summary>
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

    /// <summary>The first watch has been opened. Without watches the loop signals nothing.</summary>
    private void Resume()
    {
        Interlocked.MemoryBarrier();
        Volatile.Write(ref _walkedRevision, Newest.AppliedIndex);
        onUse(true);
    }

    private void Walk(PublishedRoot root)
    {
        if (_count == 0 || root.IsReleased || root.AppliedIndex <= _walkedRevision) return;

        // A snapshot or a compaction has taken changes that were never walked. Any watch may have matched them.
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
