namespace DEngine.Protocol.KeyValue;

/// <summary>
/// Reads what <see cref="FieldWriter"/> writes. It never throws. After the first error, every field reads as empty, and <see cref="IsValid"/> is false.
/// </summary>
/// <param name="source">The input. Byte fields that are read refer to it without copying.</param>
internal sealed class FieldReader(ReadOnlyMemory<byte> source)
{
    private ReadOnlyMemory<byte> _rest = source;

    public bool IsValid { get; private set; } = true;

    public bool IsAtEnd => _rest.IsEmpty;

    /// <summary>Everything has been read, and nothing was wrong.</summary>
    public bool IsComplete => IsValid && IsAtEnd;

    public void Require(bool condition)
    {
        if (!condition) (IsValid, _rest) = (false, default);
    }

    public byte Byte(byte max = byte.MaxValue)
    {
        Require(!_rest.IsEmpty && _rest.Span[0] <= max);
        if (!IsValid) return 0;
        byte value = _rest.Span[0];
        _rest = _rest[1..];
        return value;
    }

    /// <summary>Reads the next byte only if it has this value.</summary>
    public bool TrySkip(byte value)
    {
        if (_rest.IsEmpty || _rest.Span[0] != value) return false;
        _rest = _rest[1..];
        return true;
    }

    /// <summary>Reads any 64-bit value, such as a lease ID.</summary>
    public long Number()
    {
        ReadOnlySpan<byte> rest = _rest.Span;
        ulong value = 0;
        for (int count = 0; count < rest.Length && (count < 9 || rest[count] <= 1); count++)
        {
            value |= (ulong)(rest[count] & 0x7F) << (7 * count);
            if (rest[count] >= 0x80) continue;
            _rest = _rest[(count + 1)..];
            return (long)value;
        }

        Require(false);
        return 0;
    }

    public long Number(long min, long max = long.MaxValue)
    {
        long value = Number();
        Require(value >= min && value <= max);
        return IsValid ? value : min;
    }

    /// <summary>
    /// Reads the number of items that follow. Each item takes at least one byte, so the count is limited to the remaining input, and a corrupted count cannot
    /// cause a huge allocation.
    /// </summary>
    public int Count(int max = int.MaxValue) => (int)Number(0, Math.Min(max, _rest.Length));

    /// <summary>Reads a byte that holds <paramref name="count"/> flags, with the first in the lowest bit.</summary>
    public FieldFlags Flags(int count) => new(Byte((byte)((1 << count) - 1)));

    public ReadOnlyMemory<byte> Bytes()
    {
        int length = Count();
        Require(length <= _rest.Length);
        if (!IsValid) return default;
        ReadOnlyMemory<byte> bytes = _rest[..length];
        _rest = _rest[length..];
        return bytes;
    }

    public T[] List<T>(int max, Func<FieldReader, T> read)
    {
        var items = new T[Count(max)];
        for (int i = 0; i < items.Length; i++) items[i] = read(this);
        return items;
    }

    public KeyRange Range() => Byte(max: 1) == 0 ? KeyRange.Key(Bytes()) : KeyRange.Between(Bytes(), Bytes());

    public RangeOptions Options()
    {
        FieldFlags flags = Flags(4);
        return new RangeOptions
        {
            Descending = flags[0],
            KeysOnly = flags[1],
            WithCount = flags[2],
            CountOnly = flags[3],
            OrderBy = (RangeOrder)Byte((byte)RangeOrder.Value),
            Limit = (int)Number(1, StoreLimits.PageEntriesMax),
            Revision = Number(min: 0),
            MinRevision = Number(min: 0),
            MaxRevision = Number(min: 0),
            MinCreateRevision = Number(min: 0),
            MaxCreateRevision = Number(min: 0),
        };
    }
}

/// <summary>Up to eight flags of one byte.</summary>
internal readonly struct FieldFlags(byte bits)
{
    public bool this[int index] => (bits & (1 << index)) != 0;
}
