using System.Diagnostics;
using DEngine.Core.EventLoop;
using DEngine.Runtime.Polling;
using DEngine.Runtime.Threads;
using DEngine.Threads;

namespace DEngine.Runtime.EventLoop;

/// <summary>Adds locking and waiting to an <see cref="InboxQueue"/>, for many producers and one consumer.</summary>
/// <param name="itemsMax">The maximum number of items from peers, and separately from clients.</param>
/// <param name="bytesMax">The maximum number of bytes from peers, and separately from clients.</param>
/// <param name="poller">The poller in which the consumer sleeps, if any. The consumer reads its sockets before it takes items.</param>
internal sealed class Inbox<TThreads>(int itemsMax, long bytesMax, Poller? poller = null) : IInbox
    where TThreads : struct, IThreads
{
    private readonly Gate<TThreads> _gate = new(poller);
    private readonly InboxQueue _queue = new(itemsMax, bytesMax, static () => Stopwatch.GetElapsedTime(0));
    private TaskCompletionSource? _capacityAvailable;

    /// <inheritdoc/>
    public bool IsEmpty
    {
        get
        {
            using (_gate.Hold()) return _queue.IsEmpty;
        }
    }

    /// <inheritdoc/>
    /// <remarks>A producer that sees a stale value holds the lock before the loop does, so the loop then finds the item and does not sleep.</remarks>
    public bool WakesForDisk { get; set; } = true;

    /// <inheritdoc cref="InboxQueue.Load"/>
    public InboxLoad Load
    {
        get
        {
            using (_gate.Hold()) return _queue.Load;
        }
    }

    /// <inheritdoc/>
    public PostResult TryPost(in InboxItem item)
    {
        using (_gate.Hold())
        {
            PostResult result = _queue.TryPost(item);
            if (result == PostResult.Accepted) _gate.Wake();
            return result;
        }
    }

    /// <inheritdoc/>
    public bool Post(in InboxItem item)
    {
        using (_gate.Hold())
        {
            bool wakes = WakesForDisk || item.Kind != InboxKind.Persisted;
            bool isTaken = _queue.Post(item, wakes);
            if (isTaken && wakes) _gate.Wake();
            return isTaken;
        }
    }

    /// <summary>Returns the receivers of the queued items, without removing the items.</summary>
    public object?[] PeekReceivers()
    {
        using (_gate.Hold()) return _queue.PeekReceivers();
    }

    /// <summary>Completes when the consumer has taken items or the inbox is closed, or immediately if the inbox is not blocking peers.</summary>
    public Task WaitForCapacityAsync()
    {
        using (_gate.Hold())
        {
            if (!_queue.HoldsUpPeers) return Task.CompletedTask;
            _capacityAvailable ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            return _capacityAvailable.Task;
        }
    }

    /// <inheritdoc/>
    public int Take(InboxItem[] output, TimeSpan wait)
    {
        TaskCompletionSource? capacityAvailable;
        int count;
        if (poller is not null) Poll(poller, wait);
        using (_gate.Hold())
        {
            // An event truncates its timeout to whole milliseconds, and the loop would spin for the remainder.
            if (poller is null && _queue.ShouldSleep(wait)) _gate.Wait(Waits.Round(wait, TimeSpan.MaxValue));
            count = _queue.Take(output);
            capacityAvailable = _capacityAvailable;
            _capacityAvailable = null;
        }

        capacityAvailable?.SetResult();
        return count;
    }

    /// <inheritdoc/>
    public void Close()
    {
        TaskCompletionSource? capacityAvailable;
        using (_gate.Hold())
        {
            _queue.Close();
            capacityAvailable = _capacityAvailable;
            _capacityAvailable = null;
            _gate.Wake();
        }

        capacityAvailable?.SetResult();
    }

    private void Poll(Poller sockets, TimeSpan wait)
    {
        using (_gate.Hold())
        {
            if (_queue.ShouldSleep(wait)) _gate.Wait(wait);
        }

        sockets.ServeReadySockets();
    }
}
