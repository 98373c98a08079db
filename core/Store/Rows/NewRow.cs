using System.Runtime.InteropServices;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>A version that is about to be added to a slab.</summary>
internal ref struct NewRow
{
    /// <summary>The extra bytes that the array of a large value may contain besides the key and the value: enough for the headers of a put.</summary>
    private const int SlackBytesMax = 48;

    /// <summary>
    /// The array may also contain extra bytes up to the value's length divided by this number: enough for the condition and the other branch of a transaction.
    /// </summary>
    private const int SlackDivisor = 16;

    public ReadOnlySpan<byte> Key;

    /// <summary>The value, which is empty for a long value that is already in a page.</summary>
    public ReadOnlySpan<byte> Value;

    /// <summary>Immutable bytes that may contain the value. If they do, the value need not be copied.</summary>
    public ReadOnlyMemory<byte> Source;

    public int ValueLength;

    public RecordMetadata Facts;

    public int Step;

    public ulong Digest;

    /// <inheritdoc cref="Row.PreviousAddress"/>
    public long PreviousAddress;

    public bool IsPreviousTombstone;

    public NewRow(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RecordMetadata facts, int step)
    {
        Key = key;
        Value = value;
        (ValueLength, Facts, Step, Digest) = (value.Length, facts, step, facts.Digest(key, value));
    }

    /// <param name="paged">A row from a page's summary.</param>
    public NewRow(scoped in Row paged)
    {
        Key = paged.Key.Span;
        Value = paged.HasLongValue ? default : paged.Tail.Span;
        (ValueLength, Facts, Step, Digest) = (paged.ValueLength, paged.Facts, paged.Step, paged.Digest);
    }

    /// <returns>
    /// The value as a slice of <see cref="Source"/>, or empty if it has to be copied. A large value is shared only if its array contains little else.
    /// </returns>
    public readonly ReadOnlyMemory<byte> ValueInSource() =>
        Source.Span.Overlaps(Value, out int start)
        && (Value.Length < SlabValues.LargeBytesMin || (MemoryMarshal.TryGetArray(Source, out ArraySegment<byte> part) && HasLittleSlack(part.Array!)))
            ? Source.Slice(start, Value.Length)
            : default;

    private readonly bool HasLittleSlack(byte[] array) => array.Length - Value.Length <= Key.Length + SlackBytesMax + (Value.Length / SlackDivisor);
}
