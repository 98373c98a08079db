using System.Diagnostics;
using DEngine.Runtime.Threads;
using DEngine.Threads;

namespace DEngine.Runtime.EventLoop;

/// <summary>
/// What has arrived for the loop and was not taken yet: many producers, one consumer, bounded by count and by the bytes that peers' frames hold. Order is that
/// of arrival.
/// </summary>
internal sealed class Inbox<TThreads>(int itemsMax, long frameBytesMax)
    where TThreads : struct, IThreads
{
    private readonly Gate<TThreads> _gate = new();
    private readonly Queue<InboxItem> _items = new();
    private TaskCompletionSource? _room;
    private long _frameBytes;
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

    /// <summary>Takes an item unless the inbox is full or closed.</summary>
    public PostResult TryPost(in InboxItem item)
    {
        using (_gate.Hold())
        {
            if (_isClosed) return PostResult.Closed;
            if (_items.Count >= itemsMax || (_frameBytes > 0 && _frameBytes + item.FrameBytesHeld > frameBytesMax)) return PostResult.Full;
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
            bool full = !_isClosed && (_items.Count >= itemsMax || _frameBytes > 0);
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
                _frameBytes -= item.FrameBytesHeld;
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
        _frameBytes += item.FrameBytesHeld;
        _gate.Wake();
    }
}
