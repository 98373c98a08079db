namespace DEngine;

/// <summary>One key, or all keys between two bounds, in the order of their unsigned bytes. A string or bytes convert to that one key, never to a prefix.</summary>
public readonly struct KeyRange
{
    private readonly bool _isInterval;

    private KeyRange(ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end, bool isInterval) => (Start, End, _isInterval) = (start, end, isInterval);

    /// <summary>Every key.</summary>
    public static KeyRange All => new(default, default, isInterval: true);

    /// <summary>The key, or the lower bound, which is included.</summary>
    public ReadOnlyMemory<byte> Start { get; }

    /// <summary>The upper bound, which is left out. Empty for one key, and where there is no upper bound.</summary>
    public ReadOnlyMemory<byte> End { get; }

    /// <summary>Whether it is the one key <see cref="Start"/>.</summary>
    public bool IsSingleKey => !_isInterval;

    public static implicit operator KeyRange(string key) => Key(key);

    public static implicit operator KeyRange(byte[] key) => Key(key);

    public static implicit operator KeyRange(ReadOnlyMemory<byte> key) => Key(key);

    /// <summary>One key.</summary>
    public static KeyRange Key(StoreBytes key) => new(key.Memory, default, isInterval: false);

    /// <summary>The keys that begin with a prefix; all for an empty one.</summary>
    public static KeyRange Prefix(StoreBytes prefix)
    {
        byte[] end = prefix.Memory.Span.TrimEnd(byte.MaxValue).ToArray();
        if (end.Length > 0) end[^1]++;
        return new KeyRange(prefix.Memory, end, isInterval: true);
    }

    /// <summary>The keys from <paramref name="start"/> up to, and without, <paramref name="end"/>. An empty end is no bound.</summary>
    public static KeyRange Between(StoreBytes start, StoreBytes end) => new(start.Memory, end.Memory, isInterval: true);

    /// <summary>The keys from <paramref name="start"/> on.</summary>
    public static KeyRange From(StoreBytes start) => new(start.Memory, default, isInterval: true);

    /// <summary>Whether a key is in the range.</summary>
    public bool Contains(ReadOnlySpan<byte> key) => IsSingleKey
        ? key.SequenceEqual(Start.Span)
        : key.SequenceCompareTo(Start.Span) >= 0 && (End.IsEmpty || key.SequenceCompareTo(End.Span) < 0);

    /// <summary>The same range on bytes of its own, for whatever outlives the caller's buffers.</summary>
    internal KeyRange Copy() => new(Start.ToArray(), End.ToArray(), _isInterval);

    /// <summary>What is left of an interval behind one of its keys: the next page of a read.</summary>
    internal KeyRange Behind(ReadOnlyMemory<byte> key, bool descending) => descending ? Between(Start, key) : Between((byte[])[.. key.Span, 0], End);
}
