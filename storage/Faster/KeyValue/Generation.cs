using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Storage.Faster.KeyValue;

/// <summary>One published state: the order of its keys, and how long its values last.</summary>
internal sealed record Generation(PublishedRoot Root, ValueLife Values)
{
    public Generation(PublishedRoot root, ValueVolume volume)
        : this(root, new ValueLife(volume))
    {
    }
}

/// <summary>While one state, or an older one, is being read, no value that it shows is removed. It keeps no tree, so that a long read costs little memory.</summary>
internal sealed class ValueLife(ValueVolume volume)
{
    public ValueVolume Volume { get; } = volume;

    /// <summary>How many reads of it are under way; guarded by <see cref="Generations"/>.</summary>
    public int Readers { get; set; }

    /// <summary>Values that the next state does not show any more. The loop's.</summary>
    public List<StoredValue> Superseded { get; set; } = [];
}

/// <summary>
/// The published states that may still be read, oldest first. The loop publishes and tidies up; any thread enters the newest and leaves it again. A lock is
/// held for a few instructions: it is what orders a reader's entering against the loop's tidying up, and what makes a published state whole to see.
/// </summary>
internal sealed class Generations(Generation first)
{
    private const int RemovalsAtOnceMax = 4096;

    /// <summary>What a pin may keep: dead values in the files, and notes of values and states in memory.</summary>
    private const long PinnedBytesMax = 512 << 20, PinnedNotesMax = 1 << 18;

    private readonly object _gate = new();
    private readonly Queue<ValueLife> _live = new([first.Values]);
    private Generation _newest = first;
    private long _supersededBytes;
    private long _notes;
    private int _calls;
    private bool _isClosed;

    /// <summary>The newest, which stays as it is until <see cref="Leave"/>. Any thread.</summary>
    /// <exception cref="ObjectDisposedException">The store has been closed.</exception>
    public Generation Enter()
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isClosed, typeof(FasterKeyValueStore));
            _newest.Values.Readers++;
            return _newest;
        }
    }

    /// <summary><see cref="Enter"/> for the length of one call: closing waits for it.</summary>
    /// <exception cref="ObjectDisposedException">The store has been closed.</exception>
    public Generation EnterCall()
    {
        lock (_gate)
        {
            Generation newest = Enter();
            _calls++;
            return newest;
        }
    }

    /// <summary>Any thread.</summary>
    public void LeaveCall(Generation generation)
    {
        lock (_gate)
        {
            generation.Values.Readers--;
            if (--_calls == 0) Monitor.PulseAll(_gate);
        }
    }

    /// <summary>Any thread.</summary>
    public void Leave(ValueLife values)
    {
        lock (_gate) values.Readers--;
    }

    /// <inheritdoc cref="IStore.Pin"/>
    public StorePin Pin()
    {
        lock (_gate)
        {
            (ValueLife values, long bytes, long notes) = (Enter().Values, _supersededBytes, _notes);
            return new StorePin(() => Leave(values), () => Volatile.Read(ref _supersededBytes) - bytes > PinnedBytesMax || Volatile.Read(ref _notes) - notes > PinnedNotesMax);
        }
    }

    /// <summary>Makes a state the newest. The loop only.</summary>
    /// <param name="next">No reader has seen it yet.</param>
    /// <param name="superseded">Values that the one before shows, and this one does not; taken over.</param>
    public void Publish(Generation next, List<StoredValue> superseded)
    {
        long bytes = superseded.Sum(static value => (long)value.Length);
        lock (_gate)
        {
            (_supersededBytes, _notes) = (_supersededBytes + bytes, _notes + 1 + superseded.Count);
            _newest.Values.Superseded = superseded;
            _newest = next;
            _live.Enqueue(next.Values);
        }
        Tidy();
    }

    /// <summary>Refuses further reads, waits for those under way, and lets go of everything. Captures are not used any more.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            if (_isClosed) return;
            _isClosed = true;
            while (_calls > 0) Monitor.Wait(_gate);
        }
        foreach (ValueVolume volume in _live.Select(static values => values.Volume).Distinct()) volume.Dispose();
    }

    /// <summary>Removes values that no state with a reader shows; a few thousand at a time, so that the end of a long read does not hold up the loop.</summary>
    private void Tidy()
    {
        int removals = 0;
        while (removals < RemovalsAtOnceMax && TryPeekUnread(out ValueLife? oldest, out bool isLastOfVolume))
        {
            if (isLastOfVolume)
            {
                oldest.Volume.Dispose();
                oldest.Superseded.Clear();
            }

            for (; oldest.Superseded.Count > 0 && removals < RemovalsAtOnceMax; removals++)
            {
                oldest.Volume.Remove(oldest.Superseded[^1]);
                oldest.Superseded.RemoveAt(oldest.Superseded.Count - 1);
            }

            if (oldest.Superseded.Count > 0) return;
            lock (_gate) _live.Dequeue();
        }
    }

    private bool TryPeekUnread(out ValueLife oldest, out bool isLastOfVolume)
    {
        lock (_gate)
        {
            oldest = _live.Peek();
            isLastOfVolume = _live.Count > 1 && _live.ElementAt(1).Volume != oldest.Volume;
            return oldest != _newest.Values && oldest.Readers == 0;
        }
    }
}
