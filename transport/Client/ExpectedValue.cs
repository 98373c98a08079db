namespace DEngine;

/// <summary>The value that a compare-and-swap expects. Pass a string or bytes, or null to require that the key does not exist.</summary>
public readonly struct ExpectedValue
{
    private ExpectedValue(ReadOnlyMemory<byte> bytes) => Bytes = bytes;

    /// <summary>The expected bytes, or null if the key must not exist.</summary>
    internal ReadOnlyMemory<byte>? Bytes { get; }

    /// <summary>Converts a string to an expected value, encoded as UTF-8. Null means that the key must not exist.</summary>
    public static implicit operator ExpectedValue(string? text) => text is null ? default : new ExpectedValue(StoreBytes.Encode(text));

    /// <summary>Converts an array to an expected value without copying it. Null means that the key must not exist.</summary>
    public static implicit operator ExpectedValue(byte[]? bytes) => bytes is null ? default : new ExpectedValue(bytes);

    /// <summary>Converts bytes to an expected value without copying them.</summary>
    public static implicit operator ExpectedValue(ReadOnlyMemory<byte> bytes) => new(bytes);
}
