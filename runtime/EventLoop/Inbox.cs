using System.Diagnostics;
using DEngine.Runtime.Threads;
using DEngine.Threads;

namespace DEngine.Runtime.EventLoop;

/// <summary>
/// What has arrived for the loop and was not taken yet: many producers, one consumer, in order of arrival. Peers and clients each have so many places and
/// so many bytes, and take none of the others' (S3).
/// </summary>
internal sealed class Inbox<TThreads>(int itemsMax, long bytesMax)
    where TThreads : struct, IThreads
{
    private readonly Gate<TThreads> _gate = new();
    private readonly Queue<InboxItem> _items = new();
    private TaskCompletionSource? _room;
    private Share _peers;
    private Share _clients;
    private long _waitingSince;
    private long _batches;
    private TimeSpan _lag;
    private bool _isClosed;

    /// <summary>Whether nothing waits at this moment.</summary>
    public bool IsEmpty
    {
        get
        {
            using (_gate.Hold()) return _items.Count == 0;
        }
    }

    /// <summary>The lag includes the present wait, so it grows while the loop hangs.</summary>
    public InboxLoad Load
    {
        get
        {
            using (_gate.Hold()) return new InboxLoad(_items.Count, _batches, _items.Count == 0 ? _lag : _lag + Stopwatch.GetElapsedTime(_waitingSince));
        }
    }

    /// <summary>Takes an item unless the inbox is full or closed. What is short, like a heartbeat, needs a place only.</summary>
    public PostResult TryPost(in InboxItem item)
    {
        using (_gate.Hold())
        {
            if (_isClosed) return PostResult.Closed;
            Share share = ShareOf(item);
            bool isWeighed = share.Bytes > 0 && item.BytesHeld > bytesMax / itemsMax;
            if (share.Count >= itemsMax || (isWeighed && share.Bytes + item.BytesHeld > bytesMax)) return PostResult.Full;
            Add(item);
            return PostResult.Accepted;
        }
    }

    /// <summary>Takes an item of a kind of which there are never many; false when closed.</summary>
    public bool Post(in InboxItem item)
    {
        using (_gate.Hold())
        {
            if (_isClosed) return false;
            Add(item);
            return true;
        }
    }

    /// <summary>Completes when something has been taken out, or the inbox is closed.</summary>
    public Task WaitForRoomAsync()
    {
        using (_gate.Hold())
        {
            bool full = !_isClosed && _peers.Count > 0;
            if (!full) return Task.CompletedTask;
            _room ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            return _room.Task;
        }
    }

    /// <summary>Moves what has arrived, up to the length of <paramref name="output"/>; waits for the first item at most that long.</summary>
    public int Take(InboxItem[] output, TimeSpan wait)
    {
        TaskCompletionSource? room;
        int count = 0;
        using (_gate.Hold())
        {
            if (_items.Count == 0 && wait > TimeSpan.Zero && !_isClosed) _gate.Wait(wait);
            if (_items.Count > 0) CountBatch();
            while (count < output.Length && _items.TryDequeue(out InboxItem item))
            {
                Count(item, -1);
                output[count++] = item;
            }

            room = _room;
            _room = null;
        }

        room?.SetResult();
        return count;
    }

    /// <summary>Refuses everything from now on; what is inside can still be taken.</summary>
    public void Close()
    {
        TaskCompletionSource? room;
        using (_gate.Hold())
        {
            _isClosed = true;
            room = _room;
            _room = null;
            _gate.Wake();
        }

        room?.SetResult();
    }

    private ref Share ShareOf(in InboxItem item) => ref item.Kind == InboxKind.PeerFrames ? ref _peers : ref _clients;

    private void Count(in InboxItem item, int sign)
    {
        ref Share share = ref ShareOf(item);
        share = new Share(share.Count + sign, share.Bytes + (sign * item.BytesHeld));
    }

    private void CountBatch()
    {
        long now = Stopwatch.GetTimestamp();
        _lag += Stopwatch.GetElapsedTime(_waitingSince, now);
        _waitingSince = now;
        _batches++;
    }

    private void Add(in InboxItem item)
    {
        if (_items.Count == 0) _waitingSince = Stopwatch.GetTimestamp();
        _items.Enqueue(item);
        Count(item, 1);
        _gate.Wake();
    }

    private readonly record struct Share(int Count, long Bytes);
}
