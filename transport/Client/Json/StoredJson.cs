using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using DEngine.Tls;

namespace DEngine;

/// <summary>Reads a value as programs and people write JSON. A reader that minded the case of names would give an empty object for camelCase, and no error.</summary>
internal static class StoredJson
{
    private static readonly ConditionalWeakTable<JsonTypeInfo, JsonTypeInfo> LenientTypes = [];

    public static T Read<T>(in KeyValueEntry entry, JsonTypeInfo<T> type)
    {
        ArgumentNullException.ThrowIfNull(type);
        if (entry.Value.IsEmpty) throw Unreadable<T>(entry, new JsonException("It is empty, as it also is in the event of a deletion and in a read of keys only."));
        try
        {
            return JsonSerializer.Deserialize(AsUtf8(entry.Value.Span), (JsonTypeInfo<T>)LenientTypes.GetValue(type, Lenient))!;
        }
        catch (JsonException error)
        {
            throw Unreadable<T>(entry, error);
        }
    }

    private static JsonException Unreadable<T>(in KeyValueEntry entry, JsonException error) => new(
        $"The value of the key \"{CertificateChecks.Show(entry.KeyText)}\" cannot be read as {typeof(T).Name}. {error.Message}",
        error.Path, error.LineNumber, error.BytePositionInLine, error);

    /// <summary>Editors and shells on Windows begin a file with a byte order mark.</summary>
    private static ReadOnlySpan<byte> AsUtf8(ReadOnlySpan<byte> json)
    {
        try
        {
            return TextMark.ToUtf8(json);
        }
        catch (DecoderFallbackException)
        {
            throw new JsonException("It begins like UTF-16, and is none.");
        }
    }

    private static JsonTypeInfo Lenient(JsonTypeInfo type)
    {
        JsonSerializerOptions given = type.Options;
        try
        {
            // A contract that the caller has made or changed by hand cannot be made again from its options.
            if (!given.IsReadOnly || !given.TryGetTypeInfo(type.Type, out JsonTypeInfo? own) || own != type) return type;
            var lenient = new JsonSerializerOptions(given)
            {
                // A node keeps the names as they are, and may have two that differ only in case.
                PropertyNameCaseInsensitive = given.PropertyNameCaseInsensitive || !typeof(JsonNode).IsAssignableFrom(type.Type),
                NumberHandling = given.NumberHandling | JsonNumberHandling.AllowReadingFromString,
                ReadCommentHandling = JsonCommentHandling.Skip,
                AllowTrailingCommas = true,
            };
            lenient.MakeReadOnly();
            return lenient.GetTypeInfo(type.Type);
        }
        catch (Exception error) when (error is InvalidOperationException or NotSupportedException)
        {
            // Two of its properties differ only in case.
            return type;
        }
    }
}
