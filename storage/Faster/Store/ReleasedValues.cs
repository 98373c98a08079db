using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Storage.Faster.KeyValue;

/// <summary>Removes from FASTER what the newest state no longer shows, as soon as no open view may read it (K7). The loop's thread.</summary>
internal sealed class ReleasedValues(OpenViews views) : IDisposable
{
    /// <summary>So that the end of a long read does not hold up the loop.</summary>
    private const int RemovalsAtOnceMax = 4096;

    /// <summary>A value counts as so many bytes at least, because its note here takes memory while a view keeps it.</summary>
    private const int ValueBytesMin = 2 << 10;

    /// <summary>Values that are null stand for the whole volume.</summary>
    private readonly Queue<(long LastView, ValueVolume Volume, List<StoredValue>? Values)> _waiting = new();

    /// <summary>After the publish of a state that does not show them.</summary>
    public void Add(ValueVolume volume, List<StoredValue> values) =>
        _waiting.Enqueue((views.Retire(values.Sum(static value => (long)Math.Max(ValueBytesMin, value.Length))), volume, values));

    /// <summary>After the publish of a state with another volume.</summary>
    public void Add(ValueVolume replaced) => _waiting.Enqueue((views.Retire(replaced.LogBytes), replaced, null));

    public void RemoveUnneeded()
    {
        for (int removals = 0; _waiting.TryPeek(out (long LastView, ValueVolume Volume, List<StoredValue>? Values) oldest) && !views.IsNeeded(oldest.LastView); _waiting.Dequeue())
        {
            if (oldest.Values is null) oldest.Volume.Dispose();
            for (; oldest.Values is [.., var value]; oldest.Values.RemoveAt(oldest.Values.Count - 1))
            {
                if (removals++ == RemovalsAtOnceMax) return;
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
