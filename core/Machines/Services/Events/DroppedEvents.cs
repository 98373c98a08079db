using System.Collections.Immutable;
using DEngine.Core.StateMachine.Control;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// What a service remembers of the events that it has dropped, so that a reader which could see none of them goes on. It begins with the first event of feature
/// level 0.5, which is the same entry on every replica. Immutable.
/// </summary>
/// <param name="KnownAfter">The names of the events up to this number are not known.</param>
/// <param name="NewestByName">For each name, the number of the newest event that was dropped.</param>
/// <param name="Histories">The first known position of each <see cref="EventPosition.History"/>, the oldest first. There is at least one.</param>
internal sealed record DroppedEvents(long KnownAfter, ImmutableSortedDictionary<string, long> NewestByName, ImmutableList<EventPosition> Histories)
{
    /// <summary>Each term with an event adds one. The bound is part of the feature level, because all replicas must forget alike.</summary>
    public const int HistoriesMax = 256;

    private static readonly ImmutableSortedDictionary<string, long> NoNames = ImmutableSortedDictionary.Create<string, long>(StringComparer.Ordinal);

    /// <param name="dropped">The newest event that was dropped before any was remembered.</param>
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

    /// <param name="dropped">The next events, in order.</param>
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

    /// <summary>Whether a reader whose position has been dropped can go on with the kept events. What is not known counts as lost.</summary>
    /// <param name="after">The last event that the reader has had.</param>
    /// <param name="isVisible">By the name of an event.</param>
    public EventPageStatus StatusOf(EventPosition after, Predicate<string> isVisible)
    {
        if (after.Number < KnownAfter || NewestByName.Any(newest => newest.Value > after.Number && isVisible(newest.Key))) return EventPageStatus.Lost;
        if (after.History == 0) return EventPageStatus.Ok;

        // A restore may have undone the reader's last event, and only its history shows that.
        if (after.Number < Histories[0].Number) return EventPageStatus.Lost;
        return Histories.FindLast(first => first.Number <= after.Number).History == after.History ? EventPageStatus.Ok : EventPageStatus.OtherHistory;
    }
}
