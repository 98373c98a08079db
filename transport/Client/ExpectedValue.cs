namespace DEngine;

/// <summary>What a compare-and-swap expects: pass a string or bytes, or null for a key that does not exist.</summary>
public readonly struct ExpectedValue
{
    private ExpectedValue(ReadOnlyMemory<byte> bytes) => Bytes = bytes;

    /// <summary>Null: the key must not exist.</summary>
    internal ReadOnlyMemory<byte>? Bytes { get; }

    /// <summary>Its UTF-8.</summary>
    public static implicit operator ExpectedValue(string? text) => text is null ? default : new ExpectedValue(StoreBytes.Encode(text));

    /// <summary>Not copied.</summary>
    public static implicit operator ExpectedValue(byte[]? bytes) => bytes is null ? default : new ExpectedValue(bytes);

    /// <summary>Not copied.</summary>
    public static implicit operator ExpectedValue(ReadOnlyMemory<byte> bytes) => new(bytes);
}
