using System.Buffers;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Service;
using DEngine.Protocol.KeyValue;

namespace DEngine.Network.Answers;

/// <summary>
/// A range in another order than that of its keys. Items that are kept are sorted once. Else one walk over the range finds a window of the next keys, which is
/// kept as long as the room allows. An item's position is its number in the list, from 1.
/// </summary>
internal sealed class SortedRangeList(StoreService service, RangeQuery query, AnswerRoom room, CancellationToken cancellationToken) : RangeList(service, query)
{
    private const int WindowBytesMax = 1 << 20;

    /// <summary>Keys, each behind its length. It is not given back: the room drops it when it needs the space.</summary>
    private AnswerRoom.Share? _window;

    /// <summary>Of the item before the window.</summary>
    private int _windowPosition;

    protected override Func<KeyValueRecord, bool> IsAhead => IsInRange;

    protected override IEnumerable<Item>? UnorderedItems(PublishedRoot root) =>
        PassedKey is null ? Passing(root, Query.Keys).Select(static record => new Item(record)) : null;

    protected override void Order(PublishedRoot root, List<Item> items)
    {
        // Unlike a sort, a heap lets a comparison's exception through.
        PriorityQueue<Item, KeyValueRecord> heap = new(items.Select(static item => (item, item.Record)), Comparer<KeyValueRecord>.Create((left, right) => Compare(root, left, right)));
        for (int i = 0; i < items.Count; i++) items[i] = heap.Dequeue() with { Position = i + 1 };
    }

    protected override IEnumerable<Item> Items(PublishedRoot root)
    {
        (ReadOnlyMemory<byte> key, int position) = (PassedKey, PassedPosition);
        ReadOnlyMemory<byte> window = position >= _windowPosition ? _window?.Bytes ?? default : default;
        for (int skipped = _windowPosition; skipped < position && !window.IsEmpty; skipped++) _ = TakeKey(ref window);
        while (!window.IsEmpty || !(window = NextWindow(root, key, position)).IsEmpty)
        {
            key = TakeKey(ref window);
            yield return new Item(Find(root, key), Position: ++position);
        }
    }

    private static ReadOnlyMemory<byte> TakeKey(ref ReadOnlyMemory<byte> window)
    {
        ReadOnlyMemory<byte> key = window.Slice(sizeof(int), BitConverter.ToInt32(window.Span));
        window = window[(sizeof(int) + key.Length)..];
        return key;
    }

    private KeyValueRecord Find(PublishedRoot root, ReadOnlyMemory<byte> key) => Passing(root, KeyRange.Key(key)).FirstOrDefault() ?? throw Overtaken(root);

    private ReadOnlyMemory<byte> NextWindow(PublishedRoot root, ReadOnlyMemory<byte> lastKey, int position)
    {
        // One more than the limit tells that there are more, without a second walk.
        int countMax = position == 0 ? Query.Options.Limit + 1 : StoreLimits.PageEntriesMax;
        KeyValueRecord? last = position == 0 ? null : Find(root, lastKey);
        PriorityQueue<KeyValueRecord, KeyValueRecord> lastOnTop = new(Comparer<KeyValueRecord>.Create((left, right) => Compare(root, right, left)));
        foreach (KeyValueRecord record in Passing(root, Query.Keys))
        {
            if (last is not null && Compare(root, record, last) <= 0) continue;
            if (lastOnTop.Count < countMax) lastOnTop.Enqueue(record, record);
            else _ = lastOnTop.EnqueueDequeue(record, record);
        }

        Stack<KeyValueRecord> ordered = new(lastOnTop.Count);
        while (lastOnTop.Count > 0) ordered.Push(lastOnTop.Dequeue());
        ArrayBufferWriter<byte> keys = new();
        while (keys.WrittenCount < WindowBytesMax && ordered.TryPop(out KeyValueRecord? next))
        {
            keys.Write(BitConverter.GetBytes(next.KeyLength));
            keys.Write(next.KeyBytes);
        }

        _window?.Dispose();
        (_window, _windowPosition) = (room.Take(keys.Capacity), position);
        return _window.Keep(keys.WrittenMemory);
    }

    /// <summary>Of equal entries the lower key comes first, in both directions.</summary>
    private int Compare(PublishedRoot root, KeyValueRecord left, KeyValueRecord right)
    {
        cancellationToken.ThrowIfCancellationRequested();
        int order = Query.Options.OrderBy switch
        {
            RangeOrder.Version => left.Version.CompareTo(right.Version),
            RangeOrder.CreateRevision => left.CreateRevision.CompareTo(right.CreateRevision),
            RangeOrder.Revision => left.ModifyRevision.CompareTo(right.ModifyRevision),
            _ => root.Values.Load(left).Value.Span.SequenceCompareTo(root.Values.Load(right).Value.Span),
        };
        return order == 0 ? left.KeyBytes.SequenceCompareTo(right.KeyBytes) : Query.Options.Descending ? -order : order;
    }
}
