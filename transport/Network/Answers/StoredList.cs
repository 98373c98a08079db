using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Service;
using DEngine.Store;

namespace DEngine.Network.Answers;

/// <summary>The next items of a <see cref="StoredList"/>, as the index has them.</summary>
/// <param name="Count">How many.</param>
/// <param name="Bytes">By the measure that was given.</param>
/// <param name="More">A limit has left items out.</param>
/// <param name="LastKey">Null: no item follows that could take the place of a lost one.</param>
internal readonly record struct ListPart(long Count, long Bytes, bool More, byte[]? LastKey);

/// <summary>
/// The entries or events of a long answer, which stay in the store until they are sent. Between two calls it holds a position, and no state or value, so a
/// reader that stops costs nothing. It checks no rights: its caller has been answered for the same keys and revision. One thread at a time, off the loop.
/// </summary>
/// <remarks>
/// <see cref="Measure"/> needs the revision. <see cref="Peek"/> goes on after its compaction, which can only hide items, and only those whose keys have changed.
/// So a part is complete if it has the count and the last key that were measured.
/// </remarks>
internal abstract class StoredList(StoreService service, long revision)
{
    private (byte[]? Key, int Position, long Count) _peeked;

    /// <summary>Of the last item that was peeked at.</summary>
    public ReadOnlySpan<byte> PeekedKey => _peeked.Key;

    protected long Revision => revision;

    /// <summary>Of the last item that has been passed; null: none has.</summary>
    protected byte[]? PassedKey { get; private set; }

    /// <summary>The <see cref="Item.Position"/> of that item; 0: none.</summary>
    protected int PassedPosition { get; private set; }

    protected long PassedCount { get; private set; }

    protected virtual bool HasValues => true;

    /// <summary>A look at the trees costs the writer copies of paths.</summary>
    protected virtual bool NeedsTrees => true;

    /// <summary>A pass over many values would push all that others read out of the cache.</summary>
    protected virtual bool FillsCache => false;

    /// <summary>Weighs the next items without reading a value. The first always counts.</summary>
    /// <exception cref="RevisionCompactedException">The revision is gone.</exception>
    public ListPart Measure(Func<ItemOutline, long> bytesOf, long countMax = long.MaxValue, long bytesMax = long.MaxValue) => Read(root =>
    {
        if (!root.Header.HasHistory) throw StoreErrors.UpgradeRequired();
        if (revision < root.Header.CompactRevision) throw Overtaken(root);
        if (UnorderedItems(root) is { } unordered && Sum(root, unordered, bytesOf, countMax, bytesMax) is { More: false } whole) return whole;
        return Sum(root, Items(root), bytesOf, countMax, bytesMax);
    });

    /// <summary>Reads as many of the next items as fit, of which there must be one or more. It stays where it is.</summary>
    /// <returns>Their bytes; if none fits, those of the first.</returns>
    /// <exception cref="RevisionCompactedException">A compaction has taken an item.</exception>
    /// <exception cref="IOException">A value cannot be read.</exception>
    public long Peek(Func<ItemOutline, long> bytesOf, long countMax, long bytesMax, List<KeyEvent> output) => Read(root =>
    {
        (long bytes, Item last) = (0, default);
        using IEnumerator<Item> items = Items(root).GetEnumerator();
        while (output.Count < countMax)
        {
            if (!items.MoveNext()) throw Overtaken(root);
            long next = bytesOf(OutlineOf(root, items.Current));
            if (bytes + next > bytesMax && output.Count == 0) return next;
            if (bytes + next > bytesMax) break;
            (bytes, last) = (bytes + next, items.Current);
            output.Add(EventOf(last, record => HasValues && !record.IsTombstone ? Load(root, record).ToEntry() : record.ToEntry(withValue: false)));
        }

        // A copy, because a key shares its array with its value.
        _peeked = (last.Record.KeyBytes.ToArray(), last.Position, PassedCount + output.Count);
        return bytes;
    });

    /// <summary>Moves behind what was peeked at last.</summary>
    public void Pass() => (PassedKey, PassedPosition, PassedCount) = _peeked;

    /// <summary>For a caller that has found another item than it expected.</summary>
    public RevisionCompactedException Overtaken() => Read(Overtaken);

    protected RevisionCompactedException Overtaken(PublishedRoot root) => new(Math.Max(root.Header.CompactRevision, revision + 1));

    /// <summary>The items that have not been passed, in their order.</summary>
    protected abstract IEnumerable<Item> Items(PublishedRoot root);

    /// <summary>The same items in an order that costs less; null: there is none.</summary>
    protected virtual IEnumerable<Item>? UnorderedItems(PublishedRoot root) => null;

    private static KeyEvent EventOf(Item item, Func<KeyValueRecord, KeyValueEntry> entryOf) =>
        new(item.Record.IsTombstone ? KeyEventType.Delete : KeyEventType.Put, entryOf(item.Record), item.Replaced is null ? null : entryOf(item.Replaced));

    private KeyValueRecord Load(PublishedRoot root, KeyValueRecord record) => FillsCache ? root.Values.Load(record) : root.Values.LoadOnce(record);

    private ItemOutline OutlineOf(PublishedRoot root, Item item) => new(
        EventOf(item, static record => record.ToEntry(withValue: false)),
        HasValues && !item.Record.IsTombstone ? root.Values.LengthOf(item.Record) : 0,
        item.Replaced is null ? 0 : root.Values.LengthOf(item.Replaced));

    private ListPart Sum(PublishedRoot root, IEnumerable<Item> items, Func<ItemOutline, long> bytesOf, long countMax, long bytesMax)
    {
        (long count, long bytes, Item last) = (0, 0, default);
        foreach (Item item in items)
        {
            long next = bytesOf(OutlineOf(root, item));
            if (count == countMax || (count > 0 && bytes + next > bytesMax)) return new ListPart(count, bytes, More: true, last.Record.KeyBytes.ToArray());
            (count, bytes, last) = (count + 1, bytes + next, item);
        }

        return new ListPart(count, bytes, More: false, LastKey: null);
    }

    private T Read<T>(Func<PublishedRoot, T> read)
    {
        try
        {
            IStore store = service.Store ?? throw RequestErrors.NoStore();
            return NeedsTrees ? store.Read(read, static (root, run) => run(root)) : store.ReadChanges(read, static (root, run) => run(root));
        }
        catch (ObjectDisposedException)
        {
            throw new NotReadyException(RequestErrors.Stopped);
        }
    }

    /// <summary>One item in one state.</summary>
    /// <param name="Record">A version, or a tombstone.</param>
    /// <param name="Replaced">The previous version, if that is to be sent.</param>
    /// <param name="Position">Tells the list where to go on behind this item, beside its key.</param>
    protected readonly record struct Item(KeyValueRecord Record, KeyValueRecord? Replaced = null, int Position = 0);
}
