using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Service;
using DEngine.Protocol.KeyValue;

namespace DEngine.Network.Responses;

/// <summary>The size of the next items of a <see cref="StoredList"/>, according to the index.</summary>
/// <param name="Count">The number of items.</param>
/// <param name="Bytes">Their size, according to the given size function.</param>
/// <param name="More">Whether a limit has excluded further items.</param>
internal readonly record struct ListPart(long Count, long Bytes, bool More);

/// <summary>One item of a <see cref="StoredList"/>.</summary>
/// <param name="Record">A version, or a tombstone.</param>
/// <param name="ReplacedAddress">The address of the previous version if that is to be sent, or 0 otherwise.</param>
/// <param name="Position">Together with the key, tells the list where to continue after this item.</param>
internal readonly record struct Item(Row Record, long ReplacedAddress = 0, int Position = 0);

/// <summary>
/// A cursor over the entries or events of a long response, which stay in the store until they are sent. It holds a position, and reads from its scope's view,
/// so a compaction cannot abort the response unless that view is revoked. It checks no permissions, because its caller has already been authorized for the same
/// keys and revision. Not thread-safe, and must not be used on the event loop.
/// </summary>
internal abstract class StoredList(ResponseScope scope, long revision)
{
    private (byte[]? Key, int Position, long Count) _peeked;

    protected long Revision => revision;

    /// <summary>The key of the last item that the cursor has passed, or null if it has passed none.</summary>
    protected byte[]? PassedKey { get; private set; }

    /// <summary>The <see cref="Item.Position"/> of the last item that the cursor has passed, or 0 if it has passed none.</summary>
    protected int PassedPosition { get; private set; }

    protected long PassedCount { get; private set; }

    /// <inheritdoc cref="RangeQuery.BeforeStep"/>
    protected virtual int BeforeStep => RangeQuery.WholeRevision;

    protected virtual bool HasValues => true;

    /// <summary>Whether the list reads the trees. A view that includes them makes the writer copy tree paths.</summary>
    protected virtual bool NeedsTrees => true;

    /// <summary>
    /// Whether the values that are read are added to the cache. This is false by default, because a scan of many values would evict everything that others are
    /// reading.
    /// </summary>
    protected virtual bool FillsCache => false;

    private RevisionView View => field ??= new RevisionView(() => scope.Open(NeedsTrees ? ViewOptions.None : ViewOptions.WithoutTrees), revision);

    /// <summary>Measures the next items without reading any value. The first item is counted even if it exceeds <paramref name="bytesMax"/>.</summary>
    /// <param name="bytesOf">Returns the size of an item.</param>
    /// <param name="countMax">The maximum number of items.</param>
    /// <param name="bytesMax">The maximum total size.</param>
    /// <exception cref="DEngineException">The view has been revoked, and the revision has been compacted.</exception>
    public ListPart Measure(Func<ItemOutline, long> bytesOf, long countMax = long.MaxValue, long bytesMax = long.MaxValue)
    {
        // If no limit truncates the list, its order does not matter.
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

    /// <summary>Reads as many of the next items as fit, without advancing the cursor. At least one item must be left.</summary>
    /// <param name="bytesOf">Returns the size of an item.</param>
    /// <param name="countMax">The maximum number of items.</param>
    /// <param name="bytesMax">The maximum total size.</param>
    /// <param name="output">Receives the items. They point into the store's slabs, so they are meant for an encoder, and must not be kept.</param>
    /// <returns>The total size of the items that were read or, if none fits, the size of the first one.</returns>
    /// <exception cref="DEngineException">The view has been revoked, and the revision has been compacted.</exception>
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
                if (!items.MoveNext()) throw CreateCompactedError(root);
                long next = bytesOf(OutlineOf(root, items.Current));
                if (bytes + next > bytesMax && output.Count == 0) return next;
                if (bytes + next > bytesMax) break;
                (bytes, last) = (bytes + next, items.Current);
                output.Add(
                    new KeyEvent(TypeOf(last), EntryOf(root, last.Record), last.ReplacedAddress == 0 ? null : EntryOf(root, root.Rows[last.ReplacedAddress])));
            }

            _peeked = (last.Record.KeyBytes.ToArray(), last.Position, PassedCount + output.Count);
            return bytes;
        }
    }

    /// <summary>Advances the cursor past the items that were last peeked.</summary>
    public void Advance() => (PassedKey, PassedPosition, PassedCount) = _peeked;

    /// <summary>Returns the items that the cursor has not passed yet, in order.</summary>
    protected abstract IEnumerable<Item> Items(PublishedRoot root);

    /// <summary>Returns the same items as <see cref="Items"/> in an order that is cheaper to produce, or null if there is no such order.</summary>
    protected virtual IEnumerable<Item>? UnorderedItems(PublishedRoot root) => null;

    /// <summary>The versions of a range at the list's revision.</summary>
    protected IEnumerable<Row> Records(PublishedRoot root, KeyRange keys, bool descending) =>
        new PastRange(root, keys, revision, BeforeStep).Records(descending);

    private static KeyEventType TypeOf(in Item item) => item.Record.IsTombstone ? KeyEventType.Delete : KeyEventType.Put;

    private KeyValueEntry EntryOf(PublishedRoot root, in Row row) =>
        row.BorrowEntry(!HasValues ? default : FillsCache ? root.Values.Load(row) : root.Values.LoadOnce(row));

    private ItemOutline OutlineOf(PublishedRoot root, in Item item)
    {
        Row? replaced = item.ReplacedAddress == 0 ? null : root.Rows[item.ReplacedAddress];
        return new(new KeyEvent(TypeOf(item), item.Record.BorrowEntry(), replaced?.BorrowEntry()),
            HasValues ? item.Record.ValueLength : 0, replaced?.ValueLength ?? 0);
    }

    /// <summary>
    /// Creates the error for a revision that is no longer available. The caller of a range may not have specified a revision, so it must not be told that one
    /// has been compacted. It gets an error that makes it retry instead.
    /// </summary>
    private DEngineException CreateCompactedError(PublishedRoot root)
    {
        if (!NeedsTrees) return new RevisionCompactedException(Math.Max(root.Header.CompactRevision, revision + 1));
        scope.Service.OnResponseCompacted?.Invoke(revision);
        return new NotReadyException("history was compacted while this range was being read; retry, or read fewer keys");
    }

    private T Read<T>(Func<PublishedRoot, T> read)
    {
        try
        {
            return View.TryRead(read, out T result) == StoreStatus.Ok ? result : throw CreateCompactedError(scope.Service.Store!.Newest);
        }
        catch (ObjectDisposedException closed)
        {
            throw RequestErrors.OfUnavailableStore(closed);
        }
    }
}
