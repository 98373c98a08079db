using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Network.Answers;

/// <summary>
/// The versions that compactions have taken from an answer which is being sent. They cost nothing until a key changes and that change is compacted, so an answer
/// of any size can have them. They are given up as <see cref="KeptItems"/> are. Its list's thread, the pool and a timer; the loop only fills the queue.
/// </summary>
internal sealed class RescuedVersions : IDropWatcher, IThreadPoolWorkItem, IDisposable
{
    /// <summary>The queue holds memory that the budget takes for free. A pool that leaves it for longer is blocked, and the loop ends the rescue.</summary>
    private static readonly TimeSpan QueueTimeMax = TimeSpan.FromSeconds(2);

    private static readonly ImmutableSortedSet<KeyValueRecord> None = ImmutableSortedSet.Create(Comparer<KeyValueRecord>.Create(Compare) as IComparer<KeyValueRecord>);

    private readonly Lock _gate = new();
    private readonly ConcurrentQueue<Dropped> _dropped = new();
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
    private volatile bool _hasEnded;

    /// <summary>History had all of the answer's revision when the rescue began.</summary>
    private readonly bool _beganInTime;

    /// <param name="store">Pins their values.</param>
    /// <param name="root">A recent state of it.</param>
    /// <param name="room">Counts them.</param>
    /// <param name="moment">What the answer shows.</param>
    /// <param name="isWanted">Whether a key may still be sent. Any thread.</param>
    public RescuedVersions(IStore store, PublishedRoot root, AnswerRoom room, (long Revision, int BeforeStep) moment, Func<KeyValueRecord, bool> isWanted)
    {
        (_store, _watchers, _room, _moment, _isWanted) = (store, root.DropWatchers!, room, moment, isWanted);
        lock (_gate)
        {
            _timer = KeptItems.DisposeWhenIdle(this);

            // A state from a snapshot has dropped nothing itself, and may lack the revision all the same.
            _beganInTime = _watchers.Add(this) < moment.Revision && root.Header.HasHistory && root.Header.CompactRevision <= moment.Revision;
        }
    }

    /// <summary>Its answer's client has taken something. It waits for no lock.</summary>
    public void OnProgress() => _timer.Change(KeptItems.IdleTime, Timeout.InfiniteTimeSpan);

    /// <summary>Runs a read, during which the values of these versions can be loaded.</summary>
    public T Guard<T>(Func<T> read)
    {
        lock (_gate)
        {
            GiveUpIfUseless();
            return read();
        }
    }

    /// <summary>Whether they make up for every compaction that a state has had. Inside <see cref="Guard"/>.</summary>
    public bool Complete(PublishedRoot root)
    {
        TakeDropped();
        return _beganInTime && !_hasEnded && root.DropWatchers == _watchers;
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
        if (_dropped.TryPeek(out Dropped? oldest) && Stopwatch.GetElapsedTime(oldest.At) > QueueTimeMax)
        {
            // First, so that a reader which misses one of them knows.
            End();
            while (_dropped.TryDequeue(out Dropped? left)) left.Pin?.Dispose();
            return;
        }

        _dropped.Enqueue(new Dropped(changes, count, _store.Pin(), Stopwatch.GetTimestamp()));
        if (Interlocked.Exchange(ref _isScheduled, 1) == 0) _ = ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    void IThreadPoolWorkItem.Execute()
    {
        lock (_gate)
        {
            _ = Interlocked.Exchange(ref _isScheduled, 0);
            TakeDropped();
            GiveUpIfUseless();
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            End();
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
        while (_dropped.TryDequeue(out Dropped? dropped))
        {
            for (int position = 0; position < dropped.Count && !_hasEnded; position++)
            {
                if (dropped.Changes[position] is { Replaced: { } version, Record: var next } && IsLater(next) && !IsLater(version) && _isWanted(version))
                    Rescue(version, isOnDisk: dropped.Pin is not null && version.ResidentArray is null);
            }

            // The first pin keeps all that is dropped later.
            if (_pin is null && !_versions.IsEmpty) _pin = dropped.Pin;
            else dropped.Pin?.Dispose();
        }
    }

    private bool IsLater(KeyValueRecord record) => PastRange.IsLater(record, _moment.Revision, _moment.BeforeStep);

    private void Rescue(KeyValueRecord version, bool isOnDisk)
    {
        long bytes = KeptItems.BytesOf(version, isOnDisk);
        if (_room.TryKeep(bytes, isLastResort: true)) (_versions, _roomBytes) = (_versions.Add(version), _roomBytes + bytes);
        else End();
    }

    /// <summary>Between reads. An answer that has lost one version has no use for the others.</summary>
    private void GiveUpIfUseless()
    {
        if (_hasEnded || _pin is { IsCostly: true }) Dispose();
    }

    private void End()
    {
        if (_hasEnded) return;
        _hasEnded = true;
        _watchers.Remove(this);
    }

    private sealed record Dropped(ChangeList Changes, int Count, StorePin? Pin, long At);
}
