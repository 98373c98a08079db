using System.Collections.Immutable;
using DEngine.Core.StateMachine.Control;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// Summarizes the old events that a service has dropped. A reader whose position is among them may continue if none of the events that it has missed
/// was visible to it. Tracking begins with the first event of feature level 0.5, which is the same entry on every replica. Immutable.
/// </summary>
/// <param name="KnownAfter">The names of the events up to this number are not known.</param>
/// <param name="NewestByName">For each name, the number of the newest event that was dropped.</param>
/// <param name="Histories">
/// The first known position of each <see cref="EventPosition.History"/>, the oldest first. A history identifies the log and the term in which an
/// event was emitted, and so distinguishes events that have the same number before and after a restore. There is at least one.
/// </param>
internal sealed record DroppedEvents(long KnownAfter, ImmutableSortedDictionary<string, long> NewestByName, ImmutableList<EventPosition> Histories)
{
    /// <summary>
    /// The maximum number of histories. Each term that has an event adds one. The limit is part of the feature level, because all replicas must forget the same
    /// ones.
    /// </summary>
    public const int HistoriesMax = 256;

    private static readonly ImmutableSortedDictionary<string, long> NoNames = ImmutableSortedDictionary.Create<string, long>(StringComparer.Ordinal);

    /// <param name="dropped">The position of the newest event that was dropped before tracking began.</param>
    public static DroppedEvents After(EventPosition dropped) => new(dropped.Number, NoNames, [dropped]);

    public static DroppedEvents Read(BinaryReader reader) => new(
        reader.ReadInt64(),
        NoNames.AddRange(reader.ReadList(() => KeyValuePair.Create(reader.ReadName(), reader.ReadInt64()))),
        reader.ReadList(() => new EventPosition(reader.ReadInt64(), reader.ReadUInt64())) is [_, ..] histories ? [.. histories] : throw Fields.Unreadable());

    public static void Write(BinaryWriter writer, DroppedEvents dropped)
    {
        writer.Write(dropped.KnownAfter);
        writer.WriteList(dropped.NewestByName, newest =>
        {
            writer.Write(newest.Key);
            writer.Write(newest.Value);
        });
        writer.WriteList(dropped.Histories, first =>
        {
            writer.Write(first.Number);
            writer.Write(first.History);
        });
    }

    /// <param name="dropped">The next events that have been dropped, in order.</param>
    public DroppedEvents With(IEnumerable<StoredEvent> dropped)
    {
        (ImmutableSortedDictionary<string, long> newest, ImmutableList<EventPosition> histories) = (NewestByName, Histories);
        foreach (StoredEvent stored in dropped)
        {
            newest = newest.SetItem(stored.Name, stored.Position.Number);
            if (stored.Position.History != histories[^1].History) histories = histories.Add(stored.Position);
            if (histories.Count > HistoriesMax) histories = histories.RemoveAt(0);
        }

        return new DroppedEvents(KnownAfter, newest, histories);
    }

    /// <summary>
    /// Returns whether a reader whose position has been dropped can continue with the retained events. If that is not known, events are reported as lost.
    /// </summary>
    /// <param name="after">The position of the last event that the reader has received.</param>
    /// <param name="isVisible">Returns whether the reader can see the events with a given name.</param>
    public EventPageStatus StatusOf(EventPosition after, Predicate<string> isVisible)
    {
        if (after.Number < KnownAfter || NewestByName.Any(newest => newest.Value > after.Number && isVisible(newest.Key))) return EventPageStatus.Lost;
        if (after.History == 0) return EventPageStatus.Ok;

        // A restore may have undone the reader's last event, and only its history shows that.
        if (after.Number < Histories[0].Number) return EventPageStatus.Lost;
        return Histories.FindLast(first => first.Number <= after.Number).History == after.History ? EventPageStatus.Ok : EventPageStatus.OtherHistory;
    }
}
