using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Service;
using DEngine.Protocol.KeyValue;

namespace DEngine.Network.Answers;

/// <summary>The next items of a <see cref="StoredList"/>, as the index has them.</summary>
/// <param name="Count">How many.</param>
/// <param name="Bytes">By the measure that was given.</param>
/// <param name="More">A limit has left items out.</param>
internal readonly record struct ListPart(long Count, long Bytes, bool More);

/// <summary>One item of a <see cref="StoredList"/>.</summary>
/// <param name="Record">A version, or a tombstone.</param>
/// <param name="ReplacedAddress">Of the previous version, if that is to be sent; else 0.</param>
/// <param name="Position">Tells the list where to go on behind this item, beside its key.</param>
internal readonly record struct Item(Row Record, long ReplacedAddress = 0, int Position = 0);

/// <summary>
/// A cursor over the entries or events of a long answer, which stay in the store until they are sent. It holds a position, and reads from the view of its
/// scope, so no compaction cuts the answer unless that view is revoked. It checks no rights: its caller has been answered for the same keys
/// and revision. One thread at a time, off the loop.
/// </summary>
internal abstract class StoredList(AnswerScope scope, long revision)
{
    private (byte[]? Key, int Position, long Count) _peeked;

    protected long Revision => revision;

    /// <summary>Of the last item that has been passed; null: none has.</summary>
    protected byte[]? PassedKey { get; private set; }

    /// <summary>The <see cref="Item.Position"/> of that item; 0: none.</summary>
    protected int PassedPosition { get; private set; }

    protected long PassedCount { get; private set; }

    /// <inheritdoc cref="RangeQuery.BeforeStep"/>
    protected virtual int BeforeStep => RangeQuery.WholeRevision;

    protected virtual bool HasValues => true;

    /// <summary>A look at the trees costs the writer copies of paths.</summary>
    protected virtual bool NeedsTrees => true;

    /// <summary>A pass over many values would push all that others read out of the cache.</summary>
    protected virtual bool FillsCache => false;

    private RevisionView View => field ??= new RevisionView(() => scope.Open(NeedsTrees ? ViewOptions.None : ViewOptions.WithoutTrees), revision);

    /// <summary>Weighs the next items without reading a value. The first always counts.</summary>
    /// <param name="bytesOf">The measure.</param>
    /// <param name="countMax">Most items.</param>
    /// <param name="bytesMax">Most bytes.</param>
    /// <exception cref="DEngineException">The view has been revoked, and the revision is gone.</exception>
    public ListPart Measure(Func<ItemOutline, long> bytesOf, long countMax = long.MaxValue, long bytesMax = long.MaxValue)
    {
        // Where no limit cuts the list, its order does not count.
        return Read(root => UnorderedItems(root) is { } unordered && Sum(root, unordered) is { More: false } whole ? whole : Sum(root, Items(root)));

        ListPart Sum(PublishedRoot root, IEnumerable<Item> items)
        {
            (long count, long bytes) = (0, 0);
            foreach (Item item in items)
            {
                long next = bytesOf(OutlineOf(root, item));
                if (count == countMax || (count > 0 && bytes + next > bytesMax)) return new ListPart(count, bytes, More: true);
                (count, bytes) = (count + 1, bytes + next);
            }

            return new ListPart(count, bytes, More: false);
        }
    }

    /// <summary>Reads as many of the next items as fit, of which there must be one or more. It stays where it is.</summary>
    /// <param name="bytesOf">The measure.</param>
    /// <param name="countMax">Most items.</param>
    /// <param name="bytesMax">Most bytes.</param>
    /// <param name="output">Gets items that point into the store's slabs, so they are for an encoder, and not for keeping.</param>
    /// <returns>Their bytes; if none fits, those of the first.</returns>
    /// <exception cref="DEngineException">The view has been revoked, and the revision is gone.</exception>
    /// <exception cref="IOException">A value cannot be read.</exception>
    public long Peek(Func<ItemOutline, long> bytesOf, long countMax, long bytesMax, List<KeyEvent> output)
    {
        return Read(Take);

        long Take(PublishedRoot root)
        {
            (long bytes, Item last) = (0, default);
            using IEnumerator<Item> items = Items(root).GetEnumerator();
            while (output.Count < countMax)
            {
                if (!items.MoveNext()) throw Gone(root);
                long next = bytesOf(OutlineOf(root, items.Current));
                if (bytes + next > bytesMax && output.Count == 0) return next;
                if (bytes + next > bytesMax) break;
                (bytes, last) = (bytes + next, items.Current);
                output.Add(new KeyEvent(TypeOf(last), EntryOf(root, last.Record), last.ReplacedAddress == 0 ? null : EntryOf(root, root.Rows[last.ReplacedAddress])));
            }

            _peeked = (last.Record.KeyBytes.ToArray(), last.Position, PassedCount + output.Count);
            return bytes;
        }
    }

    /// <summary>Moves behind what was peeked at last.</summary>
    public void Pass() => (PassedKey, PassedPosition, PassedCount) = _peeked;

    /// <summary>The items that have not been passed, in their order.</summary>
    protected abstract IEnumerable<Item> Items(PublishedRoot root);

    /// <summary>The same items in an order that costs less; null: there is none.</summary>
    protected virtual IEnumerable<Item>? UnorderedItems(PublishedRoot root) => null;

    /// <summary>The versions of a range at the list's revision.</summary>
    protected IEnumerable<Row> Records(PublishedRoot root, KeyRange keys, bool descending) => new PastRange(root, keys, revision, BeforeStep).Records(descending);

    private static KeyEventType TypeOf(in Item item) => item.Record.IsTombstone ? KeyEventType.Delete : KeyEventType.Put;

    private KeyValueEntry EntryOf(PublishedRoot root, in Row row) => row.BorrowEntry(!HasValues ? default : FillsCache ? root.Values.Load(row) : root.Values.LoadOnce(row));

    private ItemOutline OutlineOf(PublishedRoot root, in Item item)
    {
        Row? replaced = item.ReplacedAddress == 0 ? null : root.Rows[item.ReplacedAddress];
        return new(new KeyEvent(TypeOf(item), item.Record.BorrowEntry(), replaced?.BorrowEntry()), HasValues ? item.Record.ValueLength : 0, replaced?.ValueLength ?? 0);
    }

    /// <summary>The caller of a range may have named no revision, and must not hear that one is compacted. It asks again.</summary>
    private DEngineException Gone(PublishedRoot root)
    {
        if (!NeedsTrees) return new RevisionCompactedException(Math.Max(root.Header.CompactRevision, revision + 1));
        scope.Service.OnAnswerOvertaken?.Invoke(revision);
        return new NotReadyException("history was compacted while this range was being read; retry, or read fewer keys");
    }

    private T Read<T>(Func<PublishedRoot, T> read)
    {
        try
        {
            return View.TryRead(read, out T result) == StoreStatus.Ok ? result : throw Gone(scope.Service.Store!.Newest);
        }
        catch (ObjectDisposedException closed)
        {
            throw RequestErrors.OfUnavailableStore(closed);
        }
    }
}
