namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Caches the events that watches have created most recently, so that a change is copied out of the slabs only once, however many watches match it. Events are
/// identified by their row addresses. Thread-safe: a slot is replaced atomically, and two watches that race only create the same event twice.
/// </summary>
internal sealed class RecentEvents
{
    /// <summary>The number of slots. Together with <see cref="EventBytesMax"/>, it limits the memory to 4 MiB.</summary>
    private const int Slots = 1024;

    /// <summary>The maximum size of a cached event's keys and values. A larger event has a value that is shared without a copy anyway.</summary>
    private const int EventBytesMax = 2 * SlabValues.LargeBytesMin;

    /// <summary>The slots, which are allocated for the first event.</summary>
    private Made?[]? _cached;

    /// <summary>Returns a batch that contains only this change.</summary>
    /// <exception cref="IOException">A value cannot be read.</exception>
    public WatchBatch BatchOf(in Change change, bool withPrevious, IValueReader values)
    {
        ref Made? slot = ref (_cached ??= new Made?[Slots])[(change.Address + (withPrevious ? Slots / 2 : 0)) % Slots];
        if (slot is { } known && known.Address == change.Address && known.WithPrevious == withPrevious) return known.Batch;
        (Row record, Row? replaced) = (change.Record, withPrevious ? change.Replaced : null);
        KeyValueEntry? previous = replaced is { } old ? LoadedRow.ToEntry(old, values.Load(old)) : null;
        WatchBatch batch =
            new(change.Revision, [new(record.IsTombstone ? KeyEventType.Delete : KeyEventType.Put, LoadedRow.ToEntry(record, values.Load(record)), previous)]);
        if (VersionedKeys.BytesOf(record) + VersionedKeys.BytesOf(replaced.GetValueOrDefault()) <= EventBytesMax)
            slot = new Made(change.Address, withPrevious, batch);
        return batch;
    }

    private sealed record Made(long Address, bool WithPrevious, WatchBatch Batch);
}
