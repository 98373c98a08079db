namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// The events that watches have made last, so that a change is copied out of the slabs once, however many watches match it. The store's addresses
/// name the events. Any thread: a slot is replaced whole, and two watches that race only make the same event twice.
/// </summary>
internal sealed class RecentEvents
{
    /// <summary>With <see cref="EventBytesMax"/> it bounds the memory at 4 MiB.</summary>
    private const int Slots = 1024;

    /// <summary>Of an event's keys and values. A longer event has a value that is shared without a copy anyway.</summary>
    private const int EventBytesMax = 2 * SlabValues.LargeBytesMin;

    /// <summary>Null until the first event.</summary>
    private Made?[]? _made;

    /// <summary>The batch that has just this change.</summary>
    /// <exception cref="IOException">A value cannot be read.</exception>
    public WatchBatch BatchOf(in Change change, bool withPrevious, IValueReader values)
    {
        ref Made? slot = ref (_made ??= new Made?[Slots])[(change.Address + (withPrevious ? Slots / 2 : 0)) % Slots];
        if (slot is { } known && known.Address == change.Address && known.WithPrevious == withPrevious) return known.Batch;
        (Row record, Row? replaced) = (change.Record, withPrevious ? change.Replaced : null);
        KeyValueEntry? previous = replaced is { } old ? LoadedRow.ToEntry(old, values.Load(old)) : null;
        WatchBatch batch = new(change.Revision, [new(record.IsTombstone ? KeyEventType.Delete : KeyEventType.Put, LoadedRow.ToEntry(record, values.Load(record)), previous)]);
        if (VersionedKeys.BytesOf(record) + VersionedKeys.BytesOf(replaced.GetValueOrDefault()) <= EventBytesMax) slot = new Made(change.Address, withPrevious, batch);
        return batch;
    }

    private sealed record Made(long Address, bool WithPrevious, WatchBatch Batch);
}
