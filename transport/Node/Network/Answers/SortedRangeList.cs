using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;

namespace DEngine.Network.Answers;

/// <summary>
/// A range in another order than that of its keys. One walk over the range finds a window of the next versions, whose addresses are kept as long as the room allows.
/// An item's position is its number in the list, from 1.
/// </summary>
internal sealed class SortedRangeList(AnswerScope scope, RangeQuery query, CancellationToken cancellationToken) : RangeList(scope, query)
{
    /// <summary>A window has so many items, or this share of the store's keys, so that a list of any length takes only a few walks.</summary>
    private const int WindowItemsMin = 1 << 16, WindowShare = 16;

    private readonly AnswerRoom _room = scope.Room;

    /// <summary>Addresses. It is not given back: the room drops it when it needs the space.</summary>
    private AnswerRoom.Share? _window;

    /// <summary>Of the item before the window.</summary>
    private int _windowPosition;

    /// <summary>The state that the addresses are of. A restore gives the same versions other addresses.</summary>
    private readonly WeakReference<PublishedRoot?> _windowRoot = new(null);

    protected override IEnumerable<Item>? UnorderedItems(PublishedRoot root) =>
        PassedKey is null ? Passing(root, Query.Keys, descending: false).Select(static record => new Item(record)) : null;

    protected override IEnumerable<Item> Items(PublishedRoot root)
    {
        int position = PassedPosition;
        Row? last = PassedKey is null ? null : Passing(root, KeyRange.Key(PassedKey), descending: false).First();
        ReadOnlyMemory<byte> window = position >= _windowPosition && _windowRoot.TryGetTarget(out PublishedRoot? known) && known == root ? _window?.Bytes ?? default : default;
        window = window[(int)Math.Clamp((long)(position - _windowPosition) * sizeof(long), 0, window.Length)..];
        for (; !window.IsEmpty || !(window = NextWindow(root, last, position)).IsEmpty; window = window[sizeof(long)..])
        {
            last = root.Rows[BitConverter.ToInt64(window.Span)];
            yield return new Item(last.Value, Position: ++position);
        }
    }

    private ReadOnlyMemory<byte> NextWindow(PublishedRoot root, Row? last, int position)
    {
        // One more than the limit tells that there are more, without a second walk.
        int countMax = position == 0 ? Query.Options.Limit + 1 : (int)Math.Max(WindowItemsMin, root.Count / WindowShare);
        PriorityQueue<long, Rank> lastOnTop = new(Comparer<Rank>.Create((left, right) => Order(root, right, left) is not 0 and var order ? order : right.Place.CompareTo(left.Place)));
        foreach ((int place, Row row) in Passing(root, Query.Keys, descending: false).Index())
        {
            Rank rank = RankOf(row, place);
            if (last is { } passed && (Order(root, rank, RankOf(passed, 0)) is not 0 and var order ? order : row.KeyBytes.SequenceCompareTo(passed.KeyBytes)) <= 0) continue;
            if (lastOnTop.Count < countMax) lastOnTop.Enqueue(row.Address, rank);
            else _ = lastOnTop.EnqueueDequeue(row.Address, rank);
        }

        byte[] addresses = new byte[lastOnTop.Count * sizeof(long)];
        while (lastOnTop.TryDequeue(out long address, out _)) _ = BitConverter.TryWriteBytes(addresses.AsSpan(lastOnTop.Count * sizeof(long)), address);
        _window?.Dispose();
        (_window, _windowPosition) = (_room.Take(addresses.Length), position);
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

    /// <returns>0: the lower key comes first, in both directions.</returns>
    private int Order(PublishedRoot root, Rank left, Rank right)
    {
        cancellationToken.ThrowIfCancellationRequested();
        int order = Query.Options.OrderBy != RangeOrder.Value ? left.Number.CompareTo(right.Number)
            : root.Values.Load(root.Rows[left.Number]).Span.SequenceCompareTo(root.Values.Load(root.Rows[right.Number]).Span);
        return Query.Options.Descending ? -order : order;
    }

    /// <param name="Number">What the range is sorted by. In the order of values it is the version's address.</param>
    /// <param name="Place">Of the key among the keys.</param>
    private readonly record struct Rank(long Number, int Place);
}
