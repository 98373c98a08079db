using System.Runtime.InteropServices;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>A version on its way into a slab.</summary>
internal ref struct NewRow
{
    /// <summary>What the array of a large value may have beside the key and the value: enough for the headers of a put.</summary>
    private const int SlackBytesMax = 48;

    /// <summary>It may also have this share of the value: enough for the condition and the other branch of a transaction.</summary>
    private const int SlackShare = 16;

    public ReadOnlySpan<byte> Key;

    /// <summary>Empty for a long value that is in a page already.</summary>
    public ReadOnlySpan<byte> Value;

    /// <summary>Bytes that never change, in which the value may lie. The value then needs no copy.</summary>
    public ReadOnlyMemory<byte> Source;

    public int ValueLength;

    public RecordFacts Facts;

    public int Step;

    public ulong Digest;

    /// <inheritdoc cref="Row.PreviousAddress"/>
    public long PreviousAddress;

    public bool IsPreviousTombstone;

    public NewRow(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RecordFacts facts, int step)
    {
        Key = key;
        Value = value;
        (ValueLength, Facts, Step, Digest) = (value.Length, facts, step, facts.Digest(key, value));
    }

    /// <param name="paged">From a page's summary.</param>
    public NewRow(scoped in Row paged)
    {
        Key = paged.Key.Span;
        Value = paged.HasLongValue ? default : paged.Tail.Span;
        (ValueLength, Facts, Step, Digest) = (paged.ValueLength, paged.Facts, paged.Step, paged.Digest);
    }

    /// <returns>Empty: the value has to be copied. A large one is shared only if its array holds little else.</returns>
    public readonly ReadOnlyMemory<byte> ValueInSource() =>
        Source.Span.Overlaps(Value, out int start)
        && (Value.Length < SlabValues.LargeBytesMin || (MemoryMarshal.TryGetArray(Source, out ArraySegment<byte> part) && HoldsLittleElse(part.Array!)))
            ? Source.Slice(start, Value.Length)
            : default;

    private readonly bool HoldsLittleElse(byte[] array) => array.Length - Value.Length <= Key.Length + SlackBytesMax + (Value.Length / SlackShare);
}
