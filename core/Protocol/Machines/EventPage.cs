namespace DEngine.Protocol.Services;

/// <summary>An event as its state machine keeps it.</summary>
/// <param name="Position">Its place among the state machine's events.</param>
/// <param name="Index">Of the entry whose command has emitted it.</param>
/// <param name="DateMs">Of that entry, in milliseconds since 1970; 0: the entry has no date.</param>
/// <param name="Name">Of its type.</param>
/// <param name="Json">Never changed.</param>
internal sealed record StoredEvent(EventPosition Position, long Index, long DateMs, string Name, ReadOnlyMemory<byte> Json)
{
    /// <summary>Of the JSON of one event, and of the command of one timer.</summary>
    public const int JsonBytesMax = 256 << 10;

    /// <summary>What it counts against the bound of stored events: its JSON, and about what the objects around that take.</summary>
    public int Bytes => Json.Length + 160;

    /// <summary>The same for each delivery of this event to this handler, and for no other event or handler, also after a restore.</summary>
    public string KeyFor(string machine, string handler) => $"{machine}-{handler}-{Position}";
}

/// <summary>On the wire: never renumber.</summary>
internal enum EventPageStatus : byte
{
    Ok = 0,

    /// <summary>Events after the position have been dropped.</summary>
    Lost = 1,

    /// <summary>The event with that number is not the one that the reader has had.</summary>
    OtherHistory = 2,

    /// <summary>This replica has no event with that number. If the replica is current, that means the same as <see cref="OtherHistory"/>.</summary>
    Future = 3,
}

/// <summary>The events that follow a position.</summary>
/// <param name="Status">Unless it is Ok, there are no events.</param>
/// <param name="Events">In order.</param>
/// <param name="Next">Where to go on. It may be beyond the last of the events, because hidden ones are passed over. If events are lost, it is before the oldest.</param>
/// <param name="Newest">Of the state machine's last event.</param>
internal sealed record EventPage(EventPageStatus Status, IReadOnlyList<StoredEvent> Events, EventPosition Next, EventPosition Newest)
{
    /// <summary>Whether a reader that takes the events after its own position from this page gets what it would have been told itself.</summary>
    /// <param name="asked">The position for which the page was read.</param>
    /// <param name="after">The reader's position.</param>
    public bool Serves(EventPosition asked, EventPosition after)
    {
        if (after == asked) return true;
        if (Status != EventPageStatus.Ok || after.Number < asked.Number || after.Number > Next.Number) return false;

        // The events of one history follow each other, so a position between two of them is in it. Any other position must be on the page.
        return after.History == 0 || (after.History == asked.History && after.History == Next.History) || after == Next
            || Events.Any(stored => stored.Position == after);
    }
}
