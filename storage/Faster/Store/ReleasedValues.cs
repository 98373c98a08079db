using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Storage.Faster.KeyValue;

/// <summary>
/// Removes from FASTER the values that the newest state no longer contains, as soon as no open view can read them (K7). Use it only on the event loop.
/// </summary>
internal sealed class ReleasedValues(OpenViews views) : IDisposable
{
    /// <summary>Limits the removals per call, so that the end of a long read does not block the loop.</summary>
    private const int RemovalsPerStepMax = 4096;

    /// <summary>A value counts as at least this many bytes, because its entry in this queue takes memory while a view retains it.</summary>
    private const int ValueBytesMin = 2 << 10;

    /// <summary>The pending removals. A null list of values stands for the entire volume.</summary>
    private readonly Queue<(long LastView, ValueVolume Volume, List<StoredValue>? Values)> _waiting = new();

    /// <summary>Schedules the removal of values. Call it after publishing a state that does not contain them.</summary>
    public void Add(ValueVolume volume, List<StoredValue> values) =>
        _waiting.Enqueue((views.Retire(values.Sum(static value => (long)Math.Max(ValueBytesMin, value.Length))), volume, values));

    /// <summary>Schedules the disposal of a replaced volume. Call it after publishing a state with another volume.</summary>
    public void Add(ValueVolume replaced) => _waiting.Enqueue((views.Retire(replaced.LogBytes), replaced, null));

    public void RemoveUnneeded()
    {
        for (int removals = 0; _waiting.TryPeek(out (long LastView, ValueVolume Volume, List<StoredValue>? Values) oldest)
            && !views.IsNeeded(oldest.LastView); _waiting.Dequeue())
        {
            if (oldest.Values is null) oldest.Volume.Dispose();
            for (; oldest.Values is [.., var value]; oldest.Values.RemoveAt(oldest.Values.Count - 1))
            {
                if (removals++ == RemovalsPerStepMax) return;
                oldest.Volume.Remove(value);
            }
        }
    }

    public void Dispose()
    {
        while (_waiting.TryDequeue(out (long LastView, ValueVolume Volume, List<StoredValue>? Values) left))
        {
            if (left.Values is null) left.Volume.Dispose();
        }
    }
}

/// <summary>A long value in a <see cref="ValueVolume"/>.</summary>
/// <param name="Number">The address of its version.</param>
/// <param name="Length">Bytes of the value.</param>
internal readonly record struct StoredValue(long Number, int Length);
