using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace DEngine;

/// <summary>
/// A key or value argument, which converts implicitly from a string (encoded as UTF-8) or from bytes. Arrays and memory are not copied, and must not be
/// modified while they are in use.
/// </summary>
/// <param name="memory">The bytes of the key or value. They are not copied.</param>
public readonly struct StoreBytes(ReadOnlyMemory<byte> memory)
{
    /// <summary>
    /// An encoder that throws on a lone surrogate. The default encoder writes U+FFFD instead, so different strings would map to the same key.
    /// </summary>
    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>Gets the bytes of the key or value.</summary>
    public ReadOnlyMemory<byte> Memory { get; } = memory;

    /// <summary>Converts a string to a key or value by encoding it as UTF-8.</summary>
    /// <exception cref="InvalidRequestException">The string contains an unpaired surrogate.</exception>
    public static implicit operator StoreBytes(string text) => new(Encode(text));

    /// <summary>Wraps a byte array as a key or value, without copying it.</summary>
    public static implicit operator StoreBytes(byte[] bytes) => new(bytes ?? throw new ArgumentNullException(nameof(bytes)));

    /// <summary>Wraps read-only memory as a key or value, without copying it.</summary>
    public static implicit operator StoreBytes(ReadOnlyMemory<byte> bytes) => new(bytes);

    /// <summary>Wraps memory as a key or value, without copying it.</summary>
    public static implicit operator StoreBytes(Memory<byte> bytes) => new(bytes);

    /// <summary>Copies a span of bytes, such as <c>"text"u8</c>, to a key or value.</summary>
    public static implicit operator StoreBytes(ReadOnlySpan<byte> bytes) => new(bytes.ToArray());

    /// <summary>Serializes a value to JSON with the specified type metadata, for use with any method that takes bytes.</summary>
    public static StoreBytes Json<T>(T value, JsonTypeInfo<T> type) => new(JsonSerializer.SerializeToUtf8Bytes(value, type));

    /// <summary>
    /// Serializes a value to JSON with the default serializer options, for use with any method that takes bytes. This overload uses reflection.
    /// </summary>
    [RequiresUnreferencedCode(JsonTypes.NeedsReflection), RequiresDynamicCode(JsonTypes.NeedsReflection)]
    public static StoreBytes Json<T>(T value) => Json(value, JsonTypes.Of<T>());

    /// <summary>Serializes a value to JSON with the specified serializer options, for use with any method that takes bytes.</summary>
    [RequiresUnreferencedCode(JsonTypes.NeedsReflection), RequiresDynamicCode(JsonTypes.NeedsReflection)]
    public static StoreBytes Json<T>(T value, JsonSerializerOptions json) => Json(value, JsonTypes.Of<T>(json));

    internal static ReadOnlyMemory<byte> Encode(string text, [CallerArgumentExpression(nameof(text))] string name = "")
    {
        ArgumentNullException.ThrowIfNull(text, name);
        try
        {
            return StrictUtf8.GetBytes(text);
        }
        catch (EncoderFallbackException half)
        {
            throw new InvalidRequestException(
                $"The argument \"{name}\" is not valid Unicode: U+{(int)half.CharUnknown:X4} at index {half.Index} is half of a surrogate pair. "
                + "Cut strings between characters, or pass bytes.");
        }
    }
}
