namespace DEngine.Core.EventLoop;

/// <summary>An <see cref="InboxQueue"/> that any thread may post to, and on which the event loop waits.</summary>
internal interface IInbox
{
    /// <summary>Whether no item is waiting at this moment.</summary>
    bool IsEmpty { get; }

    /// <summary>
    /// Whether a completed disk write wakes the event loop. If false, its ticket is taken together with whatever arrives next. The loop sets this before it
    /// takes items.
    /// </summary>
    bool WakesForDisk { get; set; }

    /// <summary>
    /// Adds an item unless the inbox is full or closed. A small item, such as a heartbeat, needs only a free slot, and is exempt from the byte limit.
    /// </summary>
    PostResult TryPost(in InboxItem item);

    /// <summary>
    /// Adds an item regardless of the limits. Use it only for kinds of item of which there are never many. Returns false if the inbox is closed.
    /// </summary>
    bool Post(in InboxItem item);

    /// <summary>
    /// Moves the items that have arrived into <paramref name="output"/>, up to its length. It waits at most <paramref name="wait"/> for the first item. Call it
    /// only on the event loop.
    /// </summary>
    int Take(InboxItem[] output, TimeSpan wait);

    /// <summary>Rejects all further items. Items that are already in the inbox can still be taken.</summary>
    void Close();
}
