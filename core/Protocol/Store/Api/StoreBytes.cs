using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace DEngine;

/// <summary>A key or a value as an argument: pass a string, which becomes UTF-8, or bytes. Bytes are not copied, and must not change while they are in use.</summary>
public readonly struct StoreBytes(ReadOnlyMemory<byte> memory)
{
    /// <summary>The default encoder writes U+FFFD for every lone surrogate, so that different strings would be one key.</summary>
    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    public ReadOnlyMemory<byte> Memory { get; } = memory;

    /// <exception cref="InvalidRequestException">The string holds half of a surrogate pair.</exception>
    public static implicit operator StoreBytes(string text) => new(Encode(text));

    public static implicit operator StoreBytes(byte[] bytes) => new(bytes ?? throw new ArgumentNullException(nameof(bytes)));

    public static implicit operator StoreBytes(ReadOnlyMemory<byte> bytes) => new(bytes);

    public static implicit operator StoreBytes(Memory<byte> bytes) => new(bytes);

    /// <summary>Copied, as for <c>"text"u8</c>.</summary>
    public static implicit operator StoreBytes(ReadOnlySpan<byte> bytes) => new(bytes.ToArray());

    /// <summary>A value as JSON, for any call that takes bytes.</summary>
    public static StoreBytes Json<T>(T value, JsonTypeInfo<T> type) => new(JsonSerializer.SerializeToUtf8Bytes(value, type));

    /// <inheritdoc cref="Json{T}(T, JsonTypeInfo{T})"/>
    [RequiresUnreferencedCode(JsonTypes.NeedsReflection), RequiresDynamicCode(JsonTypes.NeedsReflection)]
    public static StoreBytes Json<T>(T value) => Json(value, JsonTypes.Of<T>());

    /// <inheritdoc cref="Json{T}(T, JsonTypeInfo{T})"/>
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
