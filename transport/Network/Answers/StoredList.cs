using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Service;
using DEngine.Protocol.KeyValue;
using DEngine.Store;

namespace DEngine.Network.Answers;

/// <summary>The next items of a <see cref="StoredList"/>, as the index has them.</summary>
/// <param name="Count">How many.</param>
/// <param name="Bytes">By the measure that was given.</param>
/// <param name="More">A limit has left items out.</param>
/// <param name="LastKey">Null: no item follows that could take the place of a lost one.</param>
internal readonly record struct ListPart(long Count, long Bytes, bool More, byte[]? LastKey);

/// <summary>
/// The entries or events of a long answer, which stay in the store until they are sent. Between two calls it holds a position and, if there is room, its
/// <see cref="KeptItems"/> and <see cref="RescuedVersions"/>. It checks no rights: its caller has been answered for the same keys and revision. One thread at a time, off the loop.
/// </summary>
/// <remarks>
/// <see cref="Measure"/> needs the revision. <see cref="Peek"/> goes on after its compaction, which can only hide items that are neither kept nor
/// rescued. So a part is complete if it has the count and the last key that were measured.
/// </remarks>
internal abstract class StoredList(StoreService service, long revision)
{
    private (byte[]? Key, int Position, long Count) _peeked;

    /// <summary>With the number of items that were passed before them, and behind them.</summary>
    private (KeptItems Items, long First, long End)? _kept;

    private RescuedVersions? _rescued;

    /// <summary>Its client can no longer be given an error in its place.</summary>
    private bool _isBegun;

    /// <summary>The number of items behind which nothing needs a rescue.</summary>
    private long? _rescuedEnd;

    /// <summary>Of the last item that was peeked at.</summary>
    public ReadOnlySpan<byte> PeekedKey => _peeked.Key;

    /// <summary>It is one version, which is found also if its revision is compacted, as long as the store has it.</summary>
    public bool IsOneVersion { get; init; }

    protected long Revision => revision;

    /// <summary>Of the last item that has been passed; null: none has.</summary>
    protected byte[]? PassedKey { get; private set; }

    /// <summary>The <see cref="Item.Position"/> of that item; 0: none.</summary>
    protected int PassedPosition { get; private set; }

    protected long PassedCount { get; private set; }

    /// <summary>Of the last item that is rescued; null: that is the last of the list.</summary>
    protected byte[]? LastKey { get; private set; }

    /// <summary>Whether a version may be among the items that have not been passed. Any thread. Null: that cannot be told, so the list has no rescue.</summary>
    protected virtual Func<KeyValueRecord, bool>? IsAhead => null;

    /// <inheritdoc cref="RangeQuery.BeforeStep"/>
    protected virtual int BeforeStep => RangeQuery.WholeRevision;

    protected virtual bool HasValues => true;

    /// <summary>A look at the trees costs the writer copies of paths.</summary>
    protected virtual bool NeedsTrees => true;

    /// <summary>A pass over many values would push all that others read out of the cache.</summary>
    protected virtual bool FillsCache => false;

    /// <summary>Weighs the next items without reading a value. The first always counts. While items are kept, the list ends with them.</summary>
    /// <param name="bytesOf">The measure.</param>
    /// <param name="keeper">Where these items are kept until they are sent; null: nowhere.</param>
    /// <param name="countMax">Most items.</param>
    /// <param name="bytesMax">Most bytes.</param>
    /// <exception cref="RevisionCompactedException">The revision is gone.</exception>
    public ListPart Measure(Func<ItemOutline, long> bytesOf, AnswerRoom? keeper, long countMax = long.MaxValue, long bytesMax = long.MaxValue)
    {
        if (TryReadKept((values, items) => Sum(values, items, bytesOf, kept: null, countMax, bytesMax)) is { } ofKept) return ofKept;
        if (keeper is not null) Rescue(keeper);
        KeptItems? kept = keeper is null ? null : new KeptItems(keeper, Guarded(static store => store.Pin()), isLastResort: _rescued is null);
        try
        {
            ListPart measured = Read(root =>
            {
                if (!root.Header.HasHistory) throw StoreErrors.UpgradeRequired();
                if (revision < root.Header.CompactRevision && !IsOneVersion && _rescued?.Complete(root) != true) throw Overtaken(root);
                ListPart part = SumUnordered(root, bytesOf, kept, countMax, bytesMax) ?? Sum(root.Values, Items(root), bytesOf, kept, countMax, bytesMax);
                if (IsOneVersion && part.Count == 0) throw Overtaken(root);
                if (kept?.Begin(root.Values) != true) return part;
                (_kept, kept) = ((kept, PassedCount, PassedCount + part.Count), null);
                return part;
            });
            if (_rescued is not null && _rescuedEnd is null && measured.Count > 0) (_rescuedEnd, LastKey) = (PassedCount + measured.Count, measured.LastKey);
            return measured;
        }
        finally
        {
            kept?.Dispose();
            if (_rescuedEnd is null) EndRescue();
        }
    }

    /// <summary>From now on it saves what compactions take, up to the end of the first part that is measured, or until <see cref="Release"/>.</summary>
    /// <param name="room">Counts what is saved.</param>
    /// <param name="lastKey">Of the last item that is wanted, if that is known.</param>
    public void Rescue(AnswerRoom room, byte[]? lastKey = null)
    {
        if (_rescued is not null || IsAhead is not { } isAhead) return;
        LastKey = lastKey;
        _rescued = Guarded(store => store.ReadChanges(0, (root, _) => root.DropWatchers is null ? null : new RescuedVersions(store, root, room, (revision, BeforeStep), isAhead)));
    }

    /// <summary>Its answer's client has taken something, perhaps of another list.</summary>
    public void OnProgress()
    {
        _kept?.Items.OnProgress();
        _rescued?.OnProgress();
    }

    /// <summary>Reads as many of the next items as fit, of which there must be one or more. It stays where it is.</summary>
    /// <returns>Their bytes; if none fits, those of the first.</returns>
    /// <exception cref="RevisionCompactedException">A compaction has taken an item.</exception>
    /// <exception cref="IOException">A value cannot be read.</exception>
    public long Peek(Func<ItemOutline, long> bytesOf, long countMax, long bytesMax, List<KeyEvent> output)
    {
        _isBegun = true;
        return TryReadKept(Take) ?? Read(root => Take(root.Values, Items(root)));

        long Take(IValueReader values, IEnumerable<Item> source)
        {
            (long bytes, Item last) = (0, default);
            using IEnumerator<Item> items = source.GetEnumerator();
            while (output.Count < countMax)
            {
                if (!items.MoveNext()) throw Overtaken();
                long next = bytesOf(OutlineOf(values, items.Current));
                if (bytes + next > bytesMax && output.Count == 0) return next;
                if (bytes + next > bytesMax) break;
                (bytes, last) = (bytes + next, items.Current);
                output.Add(EventOf(last, record => HasValues && !record.IsTombstone ? Load(values, record).ToEntry() : record.ToEntry(withValue: false)));
            }

            // A copy, because a key shares its array with its value.
            _peeked = (last.Record.KeyBytes.ToArray(), last.Position, PassedCount + output.Count);
            return bytes;
        }
    }

    /// <summary>Moves behind what was peeked at last.</summary>
    public void Pass()
    {
        (PassedKey, PassedPosition, PassedCount) = _peeked;
        if (PassedCount >= _kept?.End) Unkeep();
        if (PassedCount >= _rescuedEnd) EndRescue();
    }

    /// <summary>Gives up what is kept and rescued.</summary>
    public void Release()
    {
        Unkeep();
        EndRescue();
    }

    /// <summary>For a caller that has found another item than it expected.</summary>
    public RevisionCompactedException Overtaken() => Read(Overtaken);

    protected RevisionCompactedException Overtaken(PublishedRoot root)
    {
        if (_isBegun && IsAhead is not null) service.OnAnswerOvertaken?.Invoke(revision);
        return new(Math.Max(root.Header.CompactRevision, revision + 1));
    }

    /// <summary>The items that have not been passed, in their order.</summary>
    protected abstract IEnumerable<Item> Items(PublishedRoot root);

    /// <summary>The records of a range at the list's revision.</summary>
    /// <exception cref="RevisionCompactedException">One of them is gone.</exception>
    protected IEnumerable<KeyValueRecord> Records(PublishedRoot root, KeyRange keys, bool descending)
    {
        RescuedVersions? rescued = _rescued;
        return rescued?.Merge(root, OfHistory(), keys, descending) ?? OfHistory();

        IEnumerable<KeyValueRecord> OfHistory()
        {
            PastRange range = new(root, keys, revision, BeforeStep) { FindCompacted = rescued is null ? null : later => rescued.Find(root, later) };
            foreach (KeyValueRecord record in range.Records(descending)) yield return record;
            if (range.IsCompacted) throw Overtaken(root);
        }
    }

    /// <summary>The same items in an order that costs less; null: there is none.</summary>
    protected virtual IEnumerable<Item>? UnorderedItems(PublishedRoot root) => null;

    /// <summary>Puts all of <see cref="UnorderedItems"/> into the order of <see cref="Items"/>, with their positions.</summary>
    protected virtual void Order(PublishedRoot root, List<Item> items)
    {
    }

    private static KeyEvent EventOf(Item item, Func<KeyValueRecord, KeyValueEntry> entryOf) =>
        new(item.Record.IsTombstone ? KeyEventType.Delete : KeyEventType.Put, entryOf(item.Record), item.Replaced is null ? null : entryOf(item.Replaced));

    private KeyValueRecord Load(IValueReader values, KeyValueRecord record) => FillsCache ? values.Load(record) : values.LoadOnce(record);

    private ItemOutline OutlineOf(IValueReader values, Item item) => new(
        EventOf(item, static record => record.ToEntry(withValue: false)),
        HasValues && !item.Record.IsTombstone ? values.LengthOf(item.Record) : 0,
        item.Replaced is null ? 0 : values.LengthOf(item.Replaced));

    /// <returns>Null: a limit cuts the list, so its order counts.</returns>
    private ListPart? SumUnordered(PublishedRoot root, Func<ItemOutline, long> bytesOf, KeptItems? kept, long countMax, long bytesMax)
    {
        if (UnorderedItems(root) is not { } unordered) return null;
        ListPart whole = Sum(root.Values, unordered, bytesOf, kept, countMax, bytesMax);
        if (whole.More) kept?.Clear();
        else if (kept?.Items is { } items) Order(root, items);
        return whole.More ? null : whole;
    }

    private ListPart Sum(IValueReader values, IEnumerable<Item> items, Func<ItemOutline, long> bytesOf, KeptItems? kept, long countMax, long bytesMax)
    {
        (long count, long bytes, Item last) = (0, 0, default);
        foreach (Item item in items)
        {
            long next = bytesOf(OutlineOf(values, item));
            if (count == countMax || (count > 0 && bytes + next > bytesMax)) return new ListPart(count, bytes, More: true, last.Record.KeyBytes.ToArray());
            (count, bytes, last) = (count + 1, bytes + next, item);
            kept?.Add(item);
        }

        return new ListPart(count, bytes, More: false, LastKey: null);
    }

    private void Unkeep()
    {
        _kept?.Items.Dispose();
        _kept = null;
    }

    private void EndRescue()
    {
        _rescued?.Dispose();
        (_rescued, _rescuedEnd) = (null, null);
    }

    /// <summary>Inside a read of the store, for whose end a store that closes waits.</summary>
    private T? TryReadKept<T>(Func<IValueReader, IEnumerable<Item>, T> read)
        where T : struct => _kept is { } kept ? Guarded(store => store.ReadChanges(0, (_, _) => kept.Items.TryRead((int)(PassedCount - kept.First), read))) : null;

    private T Read<T>(Func<PublishedRoot, T> read) =>
        Guarded(store => NeedsTrees ? store.Read(read, static (root, run) => run(root)) : store.ReadChanges(read, static (root, run) => run(root)));

    private T Guarded<T>(Func<IStore, T> use)
    {
        try
        {
            IStore store = service.Store ?? throw RequestErrors.NoStore();
            return _rescued is null ? use(store) : _rescued.Guard(() => use(store));
        }
        catch (ObjectDisposedException)
        {
            throw new NotReadyException(RequestErrors.Stopped);
        }
    }
}
