namespace DEngine.Core.EventLoop;

/// <summary>
/// What has arrived for the loop and was not taken yet, in order of arrival. Peers and clients each have so many places and so many bytes, and take none of the
/// others' (S3). One thread at a time.
/// </summary>
/// <param name="itemsMax">Places of each.</param>
/// <param name="bytesMax">Bytes of each.</param>
/// <param name="clock">Read once for each batch and for the first arrival of it, and not for the others.</param>
internal sealed class InboxQueue(int itemsMax, long bytesMax, Func<TimeSpan> clock)
{
    private readonly Queue<InboxItem> _items = new();
    private Share _peers;
    private Share _clients;

    /// <summary>Null: nothing waits that the loop has been woken for.</summary>
    private TimeSpan? _waitingSince;
    private long _batches;
    private TimeSpan _lag;
    private bool _isClosed;

    public bool IsEmpty => _items.Count == 0;

    /// <summary>The lag includes the present wait, so it grows while the loop hangs.</summary>
    public InboxLoad Load => new(_items.Count, _batches, _lag + (_waitingSince is { } since ? clock() - since : TimeSpan.Zero));

    /// <summary>Whether a peer that was refused has to wait until something is taken out.</summary>
    public bool HoldsUpPeers => !_isClosed && _peers.Count > 0;

    /// <summary>Whether the loop, which has so much time, is to sleep before it takes.</summary>
    public bool LetsSleep(TimeSpan wait) => IsEmpty && wait > TimeSpan.Zero && !_isClosed;

    /// <inheritdoc cref="IInbox.TryPost"/>
    public PostResult TryPost(in InboxItem item)
    {
        if (_isClosed) return PostResult.Closed;
        Share share = ShareOf(item);
        bool isWeighed = share.Bytes > 0 && item.BytesHeld > bytesMax / itemsMax;
        if (share.Count >= itemsMax || (isWeighed && share.Bytes + item.BytesHeld > bytesMax)) return PostResult.Full;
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

    /// <summary>Moves what has arrived, up to the length of <paramref name="output"/>.</summary>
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
