using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;

namespace DEngine.Network.Responses;

/// <summary>
/// A range that is sorted by something other than its keys. One scan of the range finds a window of the next versions, whose addresses are kept for as long as
/// the memory pool allows. An item's position is its 1-based number in the list.
/// </summary>
internal sealed class SortedRangeList(ResponseScope scope, RangeQuery query, CancellationToken cancellationToken) : RangeList(scope, query)
{
    /// <summary>
    /// A window after the first has this many items, or this fraction of the store's keys if that is more, so that a list of any length needs only a few scans.
    /// </summary>
    private const int WindowItemsMin = 1 << 16, WindowDivisor = 16;

    private readonly ResponseMemoryPool _pool = scope.Pool;

    /// <summary>
    /// The addresses in the current window. The last window is not released explicitly, because the pool reclaims it when it needs the space.
    /// </summary>
    private ResponseMemoryPool.Share? _window;

    /// <summary>The position of the item before the window.</summary>
    private int _windowPosition;

    /// <summary>The state to which the addresses refer. A restore gives the same versions different addresses.</summary>
    private readonly WeakReference<PublishedRoot?> _windowRoot = new(null);

    protected override IEnumerable<Item>? UnorderedItems(PublishedRoot root) =>
        PassedKey is null ? FilteredRecords(root, Query.Keys, descending: false).Select(static record => new Item(record)) : null;

    protected override IEnumerable<Item> Items(PublishedRoot root)
    {
        int position = PassedPosition;
        Row? last = PassedKey is null ? null : FilteredRecords(root, KeyRange.Key(PassedKey), descending: false).First();
        ReadOnlyMemory<byte> window = position >= _windowPosition && _windowRoot.TryGetTarget(out PublishedRoot? known) && known == root
            ? _window?.Bytes ?? default
            : default;
        window = window[(int)Math.Clamp((long)(position - _windowPosition) * sizeof(long), 0, window.Length)..];
        for (; !window.IsEmpty || !(window = NextWindow(root, last, position)).IsEmpty; window = window[sizeof(long)..])
        {
            last = root.Rows[BitConverter.ToInt64(window.Span)];
            yield return new Item(last.Value, Position: ++position);
        }
    }

    private ReadOnlyMemory<byte> NextWindow(PublishedRoot root, Row? last, int position)
    {
        // One item more than the limit shows that there are more, without a second scan.
        int countMax = position == 0 ? Query.Options.Limit + 1 : (int)Math.Max(WindowItemsMin, root.Count / WindowDivisor);
        PriorityQueue<long, Rank> lastOnTop =
            new(Comparer<Rank>.Create((left, right) => Order(root, right, left) is not 0 and var order ? order : right.Place.CompareTo(left.Place)));
        foreach ((int place, Row row) in FilteredRecords(root, Query.Keys, descending: false).Index())
        {
            Rank rank = RankOf(row, place);
            if (last is { } passed
                && (Order(root, rank, RankOf(passed, 0)) is not 0 and var order ? order : row.KeyBytes.SequenceCompareTo(passed.KeyBytes)) <= 0) continue;
            if (lastOnTop.Count < countMax) lastOnTop.Enqueue(row.Address, rank);
            else _ = lastOnTop.EnqueueDequeue(row.Address, rank);
        }

        byte[] addresses = new byte[lastOnTop.Count * sizeof(long)];
        while (lastOnTop.TryDequeue(out long address, out _)) _ = BitConverter.TryWriteBytes(addresses.AsSpan(lastOnTop.Count * sizeof(long)), address);
        _window?.Dispose();
        (_window, _windowPosition) = (_pool.Take(addresses.Length), position);
        _windowRoot.SetTarget(root);
        return _window.Keep(addresses);
    }

    private Rank RankOf(in Row row, int place) => new(
        Query.Options.OrderBy switch
        {
            RangeOrder.Version => row.Version,
            RangeOrder.CreateRevision => row.CreateRevision,
            RangeOrder.Revision => row.ModifyRevision,
            _ => row.Address,
        },
        place);

    /// <returns>The sort order of the two items. If it is 0, the lower key comes first, whichever the direction.</returns>
    private int Order(PublishedRoot root, Rank left, Rank right)
    {
        cancellationToken.ThrowIfCancellationRequested();
        int order = Query.Options.OrderBy != RangeOrder.Value ? left.Number.CompareTo(right.Number)
            : root.Values.Load(root.Rows[left.Number]).Span.SequenceCompareTo(root.Values.Load(root.Rows[right.Number]).Span);
        return Query.Options.Descending ? -order : order;
    }

    /// <param name="Number">The value by which the range is sorted. When sorting by value, this is the version's address.</param>
    /// <param name="Place">The position of the key in key order.</param>
    private readonly record struct Rank(long Number, int Place);
}
