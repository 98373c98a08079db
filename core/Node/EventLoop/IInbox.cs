namespace DEngine.Core.EventLoop;

/// <summary>An <see cref="InboxQueue"/> that any thread may post to, and at which the loop sleeps.</summary>
internal interface IInbox
{
    /// <summary>Whether nothing waits at this moment.</summary>
    bool IsEmpty { get; }

    /// <summary>False: a ticket of the disk wakes no one, and is taken with whatever comes next. The loop sets it before it takes.</summary>
    bool WakesForDisk { get; set; }

    /// <summary>Takes an item unless the inbox is full or closed. What is short, like a heartbeat, needs a place only.</summary>
    PostResult TryPost(in InboxItem item);

    /// <summary>Takes an item of a kind of which there are never many; false when closed.</summary>
    bool Post(in InboxItem item);

    /// <summary>Moves what has arrived, up to the length of <paramref name="output"/>; waits for the first item at most that long. Loop thread.</summary>
    int Take(InboxItem[] output, TimeSpan wait);

    /// <summary>Refuses everything from now on; what is inside can still be taken.</summary>
    void Close();
}
