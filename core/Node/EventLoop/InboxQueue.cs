namespace DEngine.Core.EventLoop;

/// <summary>
/// Holds the items that have arrived for the event loop and have not been taken yet, in order of arrival. Peers and clients have separate limits on items and
/// bytes, so neither can use up the other's capacity (S3). Use it from only one thread at a time.
/// </summary>
/// <param name="itemsMax">The maximum number of items, for peers and for clients separately.</param>
/// <param name="bytesMax">The maximum number of bytes, for peers and for clients separately.</param>
/// <param name="clock">The clock. It is read once for each batch and once for the batch's first item, but not for the other items.</param>
internal sealed class InboxQueue(int itemsMax, long bytesMax, Func<TimeSpan> clock)
{
    private readonly Queue<InboxItem> _items = new();
    private Share _peers;
    private Share _clients;

    /// <summary>The start of the current wait, or null if no item that wakes the loop is waiting.</summary>
    private TimeSpan? _waitingSince;
    private long _batches;
    private TimeSpan _lag;
    private bool _isClosed;

    public bool IsEmpty => _items.Count == 0;

    /// <summary>The current load. Its lag includes the current wait, so the lag grows while the loop hangs.</summary>
    public InboxLoad Load => new(_items.Count, _batches, _lag + (_waitingSince is { } since ? clock() - since : TimeSpan.Zero));

    /// <summary>Whether a peer whose frames were rejected has to wait until an item is taken out.</summary>
    public bool HoldsUpPeers => !_isClosed && _peers.Count > 0;

    /// <summary>Returns whether the loop should sleep before it takes items, given the time that it may wait.</summary>
    public bool ShouldSleep(TimeSpan wait) => IsEmpty && wait > TimeSpan.Zero && !_isClosed;

    /// <inheritdoc cref="IInbox.TryPost"/>
    public PostResult TryPost(in InboxItem item)
    {
        if (_isClosed) return PostResult.Closed;
        Share share = ShareOf(item);
        bool isByteLimited = share.Bytes > 0 && item.BytesHeld > bytesMax / itemsMax;
        if (share.Count >= itemsMax || (isByteLimited && share.Bytes + item.BytesHeld > bytesMax)) return PostResult.Full;
        Add(item, wakes: true);
        return PostResult.Accepted;
    }

    /// <inheritdoc cref="IInbox.Post"/>
    public bool Post(in InboxItem item, bool wakes = true)
    {
        if (_isClosed) return false;
        Add(item, wakes);
        return true;
    }

    /// <summary>Moves the items that have arrived into <paramref name="output"/>, up to its length.</summary>
    public int Take(InboxItem[] output)
    {
        if (!IsEmpty) CountBatch();
        int count = 0;
        while (count < output.Length && _items.TryDequeue(out InboxItem item))
        {
            Count(item, -1);
            output[count++] = item;
        }

        if (IsEmpty) _waitingSince = null;
        return count;
    }

    public object?[] PeekReceivers() => [.. _items.Select(static item => item.Reference)];

    /// <inheritdoc cref="IInbox.Close"/>
    public void Close() => _isClosed = true;

    private ref Share ShareOf(in InboxItem item) => ref item.Kind == InboxKind.PeerFrames ? ref _peers : ref _clients;

    private void Count(in InboxItem item, int sign)
    {
        ref Share share = ref ShareOf(item);
        share = new Share(share.Count + sign, share.Bytes + (sign * item.BytesHeld));
    }

    private void CountBatch()
    {
        TimeSpan now = clock();
        _lag += now - (_waitingSince ?? now);
        _waitingSince = now;
        _batches++;
    }

    private void Add(in InboxItem item, bool wakes)
    {
        if (wakes) _waitingSince ??= clock();
        _items.Enqueue(item);
        Count(item, 1);
    }

    private readonly record struct Share(int Count, long Bytes);
}
