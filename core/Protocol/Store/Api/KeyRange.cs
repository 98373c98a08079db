namespace DEngine;

/// <summary>
/// A single key, or all keys between two bounds. Keys are ordered by their unsigned bytes. A string or bytes convert implicitly to a single key, never to a
/// prefix.
/// </summary>
public readonly struct KeyRange
{
    private readonly bool _isInterval;
    private readonly bool _isEmptyPrefix;

    private KeyRange(ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end, bool isInterval, bool isEmptyPrefix = false) =>
        (Start, End, _isInterval, _isEmptyPrefix) = (start, end, isInterval, isEmptyPrefix);

    /// <summary>Gets the range that contains every key.</summary>
    public static KeyRange All => new(default, default, isInterval: true);

    /// <summary>Gets the single key, or the inclusive lower bound of the range.</summary>
    public ReadOnlyMemory<byte> Start { get; }

    /// <summary>Gets the exclusive upper bound of the range. It is empty for a single key, and for a range without an upper bound.</summary>
    public ReadOnlyMemory<byte> End { get; }

    /// <summary>Gets whether the range is the single key <see cref="Start"/>.</summary>
    public bool IsSingleKey => !_isInterval;

    /// <summary>Converts a string to a range that contains only that key, encoded as UTF-8.</summary>
    public static implicit operator KeyRange(string key) => Key(key);

    /// <summary>Converts a byte array to a range that contains only that key. The bytes are not copied.</summary>
    public static implicit operator KeyRange(byte[] key) => Key(key);

    /// <summary>Converts bytes to a range that contains only that key. The bytes are not copied.</summary>
    public static implicit operator KeyRange(ReadOnlyMemory<byte> key) => Key(key);

    /// <summary>Creates a range that contains only the specified key.</summary>
    public static KeyRange Key(StoreBytes key) => new(key.Memory, default, isInterval: false);

    /// <summary>
    /// Creates a range of all keys that start with the specified prefix. An empty prefix matches every key, but a deletion rejects it, and requires
    /// <see cref="All"/>.
    /// </summary>
    public static KeyRange Prefix(StoreBytes prefix)
    {
        byte[] end = prefix.Memory.Span.TrimEnd(byte.MaxValue).ToArray();
        if (end.Length > 0) end[^1]++;
        return new KeyRange(prefix.Memory, end, isInterval: true, isEmptyPrefix: prefix.Memory.IsEmpty);
    }

    /// <summary>
    /// Creates a range from <paramref name="start"/> (inclusive) to <paramref name="end"/> (exclusive). If <paramref name="end"/> is empty, the range has no
    /// upper bound.
    /// </summary>
    public static KeyRange Between(StoreBytes start, StoreBytes end) => new(start.Memory, end.Memory, isInterval: true);

    /// <summary>Creates a range of all keys that are greater than or equal to <paramref name="start"/>.</summary>
    public static KeyRange From(StoreBytes start) => new(start.Memory, default, isInterval: true);

    /// <summary>Returns whether the range contains the specified key.</summary>
    public bool Contains(ReadOnlySpan<byte> key) => IsSingleKey
        ? key.SequenceEqual(Start.Span)
        : key.SequenceCompareTo(Start.Span) >= 0 && (End.IsEmpty || key.SequenceCompareTo(End.Span) < 0);

    /// <summary>Returns this range for a deletion. An empty prefix is most likely an unset variable, so it must not delete the whole store.</summary>
    internal KeyRange ForDeletion() => !_isEmptyPrefix ? this : throw new InvalidRequestException(
        """An empty prefix would delete every key, so nothing was deleted. To do that, use KeyRange.All, or this transaction in JSON: """
        + """{"success":[{"delete":{"start":""}}]}""");

    /// <summary>Returns the same range with copies of its bounds, for use after the caller's buffers may have changed.</summary>
    internal KeyRange Copy() => new(Start.ToArray(), End.ToArray(), _isInterval);

    /// <summary>Returns the part of an interval that follows one of its keys in the order of the read. That is the range for the next page.</summary>
    internal KeyRange After(ReadOnlyMemory<byte> key, bool descending) => descending ? Between(Start, key) : Between((byte[])[.. key.Span, 0], End);
}
