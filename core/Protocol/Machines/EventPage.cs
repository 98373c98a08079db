namespace DEngine.Protocol.Services;

/// <summary>An event in the form in which its state machine stores it.</summary>
/// <param name="Position">The event's position in the state machine's event stream.</param>
/// <param name="Index">The log index of the entry whose command emitted the event.</param>
/// <param name="DateMs">The date of that entry, in milliseconds since 1970, or 0 if the entry has no date.</param>
/// <param name="Name">The name of the event's type.</param>
/// <param name="Json">The event as JSON. It must never be modified.</param>
internal sealed record StoredEvent(EventPosition Position, long Index, long DateMs, string Name, ReadOnlyMemory<byte> Json)
{
    /// <summary>The maximum size of one event's JSON, and of one timer's command.</summary>
    public const int JsonBytesMax = 256 << 10;

    /// <summary>The size that the event counts toward the limit on stored events: its JSON plus the approximate overhead of its objects.</summary>
    public int Bytes => Json.Length + 160;

    /// <summary>
    /// Returns a key that is the same for every delivery of this event to this handler, and differs for any other event or handler, even after a restore.
    /// </summary>
    public string KeyFor(string machine, string handler) => $"{machine}-{handler}-{Position}";
}

/// <summary>The status of an <see cref="EventPage"/>. The values are sent on the wire, and must never change.</summary>
internal enum EventPageStatus : byte
{
    Ok = 0,

    /// <summary>Events after the position have been dropped.</summary>
    Lost = 1,

    /// <summary>The event with that number is not the one that the reader received.</summary>
    OtherHistory = 2,

    /// <summary>This replica has no event with that number. If the replica is current, that means the same as <see cref="OtherHistory"/>.</summary>
    Future = 3,
}

/// <summary>The events that follow a position.</summary>
/// <param name="Status">The status of the read. Unless it is Ok, the page has no events.</param>
/// <param name="Events">The events, in order.</param>
/// <param name="Next">
/// The position to continue from. It may be past the last event on the page, because hidden events are skipped. If events were lost, it is the position before
/// the oldest stored event.
/// </param>
/// <param name="Newest">The position of the state machine's latest event.</param>
internal sealed record EventPage(EventPageStatus Status, IReadOnlyList<StoredEvent> Events, EventPosition Next, EventPosition Newest)
{
    /// <summary>
    /// Returns whether this page can also serve another reader, which takes the events after its own position. That is the case if the reader gets the same
    /// result as from a read of its own.
    /// </summary>
    /// <param name="asked">The position for which the page was read.</param>
    /// <param name="after">The reader's position.</param>
    public bool Serves(EventPosition asked, EventPosition after)
    {
        if (after == asked) return true;
        if (Status != EventPageStatus.Ok || after.Number < asked.Number || after.Number > Next.Number) return false;

        // The events of one lineage are consecutive, so a position between two of them is in that lineage too. Any other position must be on the page.
        return after.History == 0 || (after.History == asked.History && after.History == Next.History) || after == Next
            || Events.Any(stored => stored.Position == after);
    }
}
