using System.Collections.Concurrent;
using System.Collections.Immutable;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Network.Answers;

/// <summary>
/// The versions that compactions have taken from an answer which is being sent. They cost nothing until a key changes and that change is compacted, so an answer
/// of any size can have them. They are given up as <see cref="KeptItems"/> are. Its list's thread, the pool and a timer; the loop only fills the queue.
/// </summary>
internal sealed class RescuedVersions : IDropWatcher, IThreadPoolWorkItem, IDisposable
{
    private static readonly ImmutableSortedSet<KeyValueRecord> None = ImmutableSortedSet.Create(Comparer<KeyValueRecord>.Create(Compare) as IComparer<KeyValueRecord>);

    private readonly Lock _gate = new();
    private readonly ConcurrentQueue<(ChangeList Changes, int Count, StorePin? Pin)> _dropped = new();
    private readonly IStore _store;
    private readonly DropWatchers _watchers;
    private readonly AnswerRoom _room;
    private readonly (long Revision, int BeforeStep) _moment;
    private readonly Func<KeyValueRecord, bool> _isWanted;
    private readonly ITimer _timer;
    private ImmutableSortedSet<KeyValueRecord> _versions = None;
    private StorePin? _pin;
    private long _roomBytes;
    private int _isScheduled;
    private bool _isRescuing = true;

    /// <summary>Together with history they are all that the answer wants.</summary>
    private bool _isWhole;

    /// <param name="store">Pins their values.</param>
    /// <param name="watchers">Of its history.</param>
    /// <param name="room">Counts them.</param>
    /// <param name="moment">What the answer shows.</param>
    /// <param name="isWanted">Whether a key may still be sent. Any thread.</param>
    public RescuedVersions(IStore store, DropWatchers watchers, AnswerRoom room, (long Revision, int BeforeStep) moment, Func<KeyValueRecord, bool> isWanted)
    {
        (_store, _watchers, _room, _moment, _isWanted) = (store, watchers, room, moment, isWanted);
        lock (_gate)
        {
            _timer = KeptItems.DisposeWhenIdle(this);
            _isWhole = watchers.Add(this) < moment.Revision;
        }
    }

    /// <summary>Runs a read, during which the values of these versions can be loaded. It counts as progress.</summary>
    public T Guard<T>(Func<T> read)
    {
        lock (_gate)
        {
            if (_pin is { IsCostly: true }) Dispose();
            _ = _timer.Change(KeptItems.IdleTime, Timeout.InfiniteTimeSpan);
            return read();
        }
    }

    /// <summary>Whether they make up for every compaction that a state has had. Inside <see cref="Guard"/>.</summary>
    public bool Complete(PublishedRoot root)
    {
        TakeDropped();
        return _isWhole && root.DropWatchers == _watchers;
    }

    /// <summary>For <see cref="PastRange.FindCompacted"/>. Inside <see cref="Guard"/>.</summary>
    public KeyValueRecord? Find(PublishedRoot root, KeyValueRecord later)
    {
        bool isComplete = Complete(root);
        return root.DropWatchers == _watchers && _versions.TryGetValue(later, out KeyValueRecord? version) ? version : isComplete ? null : KeyValueRecord.Compacted;
    }

    /// <summary>Adds to what history shows of a range the keys that it has forgotten altogether. Inside <see cref="Guard"/>.</summary>
    public IEnumerable<KeyValueRecord> Merge(PublishedRoot root, IEnumerable<KeyValueRecord> ofHistory, KeyRange keys, bool descending)
    {
        TakeDropped();
        using IEnumerator<KeyValueRecord> rescued = Within(root.DropWatchers == _watchers ? _versions : None, keys, descending).GetEnumerator();
        bool hasRescued = rescued.MoveNext();
        foreach (KeyValueRecord record in ofHistory)
        {
            for (int order; hasRescued && (order = descending ? Compare(record, rescued.Current) : Compare(rescued.Current, record)) <= 0; hasRescued = rescued.MoveNext())
            {
                if (order < 0) yield return rescued.Current;
            }

            yield return record;
        }

        for (; hasRescued; hasRescued = rescued.MoveNext()) yield return rescued.Current;
    }

    void IDropWatcher.OnDropping(ChangeList changes, int count)
    {
        if (changes[count - 1].Revision < _moment.Revision) return;
        _dropped.Enqueue((changes, count, _store.Pin()));
        if (Interlocked.Exchange(ref _isScheduled, 1) == 0) _ = ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    /// <summary>The queue holds memory that the budget takes for free, so it does not wait for the client.</summary>
    void IThreadPoolWorkItem.Execute()
    {
        lock (_gate)
        {
            _ = Interlocked.Exchange(ref _isScheduled, 0);
            TakeDropped();
            if (_pin is { IsCostly: true }) Dispose();
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            StopRescuing();
            _room.Unkeep(_roomBytes);
            _timer.Dispose();
            _pin?.Dispose();
            (_versions, _pin, _roomBytes) = (None, null, 0);
        }
    }

    private static int Compare(KeyValueRecord left, KeyValueRecord right) => left.KeyBytes.SequenceCompareTo(right.KeyBytes);

    private static IEnumerable<KeyValueRecord> Within(ImmutableSortedSet<KeyValueRecord> versions, KeyRange keys, bool descending)
    {
        if (versions.IsEmpty) yield break;
        bool isDown = descending && !keys.IsSingleKey;
        int first = !isDown ? PlaceOf(keys.Start) : (keys.End.IsEmpty ? versions.Count : PlaceOf(keys.End)) - 1;
        for (int place = first; place >= 0 && place < versions.Count && keys.Contains(versions[place].KeyBytes); place += isDown ? -1 : 1) yield return versions[place];

        int PlaceOf(ReadOnlyMemory<byte> key) => versions.IndexOf(new KeyValueRecord(key.ToArray(), key.Length, default)) is var place && place >= 0 ? place : ~place;
    }

    private void TakeDropped()
    {
        while (_dropped.TryDequeue(out (ChangeList Changes, int Count, StorePin? Pin) dropped))
        {
            for (int position = 0; position < dropped.Count && _isRescuing; position++)
            {
                if (dropped.Changes[position] is { Replaced: { } version, Record: var next } && IsLater(next) && !IsLater(version) && _isWanted(version))
                    Rescue(version, isPinned: dropped.Pin is not null);
            }

            // The first pin keeps all that is dropped later.
            if (_pin is null && !_versions.IsEmpty) _pin = dropped.Pin;
            else dropped.Pin?.Dispose();
        }
    }

    private bool IsLater(KeyValueRecord record) => PastRange.IsLater(record, _moment.Revision, _moment.BeforeStep);

    private void Rescue(KeyValueRecord version, bool isPinned)
    {
        long bytes = KeptItems.BytesOf(version, isPinned);
        if (_room.TryRescue(bytes)) (_versions, _roomBytes) = (_versions.Add(version), _roomBytes + bytes);
        else StopRescuing();
    }

    private void StopRescuing()
    {
        if (_isRescuing) _watchers.Remove(this);
        (_isRescuing, _isWhole) = (false, false);
    }
}
