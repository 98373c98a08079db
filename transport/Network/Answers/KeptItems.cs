using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Network.Answers;

/// <summary>One item of a <see cref="StoredList"/> in one state.</summary>
/// <param name="Record">A version, or a tombstone.</param>
/// <param name="Replaced">The previous version, if that is to be sent.</param>
/// <param name="Position">Tells the list where to go on behind this item, beside its key.</param>
internal readonly record struct Item(KeyValueRecord Record, KeyValueRecord? Replaced = null, int Position = 0);

/// <summary>
/// The versions of a part that is being sent, which no compaction takes while its client reads. They are given up when the client stops, or when they keep too many
/// dead pages on the disk; the list then goes by history and its <see cref="RescuedVersions"/>. Its list's thread, and a timer.
/// </summary>
/// <param name="room">Counts them.</param>
/// <param name="pin">Taken before the state was; null: the records hold their values.</param>
/// <param name="isLastResort">The list has no rescue.</param>
internal sealed class KeptItems(AnswerRoom room, StorePin? pin, bool isLastResort) : IDisposable
{
    /// <summary>An item with the objects of a version that was packed.</summary>
    private const int ItemBytes = 192;

    /// <summary>Room is taken while the items are gathered, so much ahead.</summary>
    private const int StepBytes = 4 << 10;

    public static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan TimeMax = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private readonly long _madeAt = TimeProvider.System.GetTimestamp();
    private List<Item>? _items = [];
    private IValueReader? _values;
    private ITimer? _timer;
    private StorePin? _pin = pin;
    private long _bytes;
    private long _roomBytes;

    /// <summary>Before <see cref="Begin"/>. Null: they are too many.</summary>
    public List<Item>? Items => _items;

    /// <summary>A value that is pinned on a disk costs no memory.</summary>
    public static long BytesOf(KeyValueRecord record, bool isOnDisk) => ItemBytes + record.KeyLength + (isOnDisk ? 0 : record.ValueLength);

    /// <summary>A client that has gone may leave its list behind unfinished.</summary>
    public static ITimer DisposeWhenIdle(IDisposable kept)
    {
        using AsyncFlowControl? flow = ExecutionContext.IsFlowSuppressed() ? null : ExecutionContext.SuppressFlow();
        return TimeProvider.System.CreateTimer(static idle => ((IDisposable)idle!).Dispose(), kept, IdleTime, Timeout.InfiniteTimeSpan);
    }

    public void Add(Item item)
    {
        if (_items is null) return;
        _bytes += BytesOf(item.Record, _pin is not null) + (item.Replaced is { } replaced ? BytesOf(replaced, _pin is not null) : 0);
        if (TryTakeRoom()) _items.Add(item);
        else _items = null;
    }

    public void Clear() => (_items, _bytes) = ([], 0);

    /// <returns>False: they are not kept.</returns>
    public bool Begin(IValueReader values)
    {
        if (_items is not { Count: > 0 }) return false;
        lock (_gate) (_values, _timer) = (values, DisposeWhenIdle(this));
        return true;
    }

    /// <summary>Their answer's client has taken something. It waits for no lock.</summary>
    public void OnProgress()
    {
        if (TimeProvider.System.GetElapsedTime(_madeAt) < TimeMax) _ = _timer?.Change(IdleTime, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Reads the items from one on.</summary>
    /// <returns>Null: they have been given up.</returns>
    public T? TryRead<T>(int first, Func<IValueReader, IEnumerable<Item>, T> read)
        where T : struct
    {
        lock (_gate)
        {
            if (_pin is { IsCostly: true }) Dispose();
            return _items is null ? null : read(_values!, _items.Skip(first));
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            room.Unkeep(_roomBytes);
            _timer?.Dispose();
            _pin?.Dispose();
            (_items, _values, _timer, _pin, _roomBytes) = (null, null, null, null, 0);
        }
    }

    private bool TryTakeRoom()
    {
        if (_bytes <= _roomBytes) return true;
        if (!room.TryKeep(_bytes + StepBytes - _roomBytes, isLastResort)) return false;
        _roomBytes = _bytes + StepBytes;
        return true;
    }
}
