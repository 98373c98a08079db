using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using DEngine.Tls;

namespace DEngine;

/// <summary>
/// Deserializes stored values leniently, to accept JSON as applications and people write it. A case-sensitive reader would return an empty object for camelCase
/// names, without any error.
/// </summary>
internal static class StoredJson
{
    private static readonly ConditionalWeakTable<JsonTypeInfo, JsonReading> Readings = [];

    /// <summary>Returns a function for a long-lived reader. It looks up the contract for each value, because hot reload can add members to the type.</summary>
    [RequiresUnreferencedCode(JsonTypes.NeedsReflection), RequiresDynamicCode(JsonTypes.NeedsReflection)]
    public static Func<KeyValueEntry, T> ReaderOf<T>(JsonSerializerOptions json)
    {
        // If the options lack the type, fail now instead of making every value unreadable.
        _ = JsonTypes.Of<T>(json);
        return entry => Read(entry, JsonTypes.Of<T>(json));
    }

    public static T Read<T>(in KeyValueEntry entry, JsonTypeInfo<T> type)
    {
        ArgumentNullException.ThrowIfNull(type);
        if (entry.Value.IsEmpty) throw Unreadable<T>(entry, new JsonException("The value is empty. Delete events and keys-only reads have no values."));
        try
        {
            ReadOnlySpan<byte> json = AsUtf8(entry.Value.Span);
            JsonReading reading = Readings.GetValue(type, JsonReading.Of);
            T value = JsonSerializer.Deserialize(json, (JsonTypeInfo<T>)reading.Type)!;
            reading.CheckNames(json);
            return value;
        }
        catch (JsonException error)
        {
            throw Unreadable<T>(entry, error);
        }
    }

    /// <summary>Serializes the value that replaces an entry, and keeps the entry's properties that the type does not have.</summary>
    /// <exception cref="JsonException">Such a property cannot be matched to the new value.</exception>
    public static byte[] Replace<T>(KeyValueEntry? replaced, T value, JsonTypeInfo<T> type)
    {
        byte[] updated = JsonSerializer.SerializeToUtf8Bytes(value, type);
        if (replaced is not { } entry || updated is not [(byte)'{' or (byte)'[', ..]) return updated;
        try
        {
            using JsonDocument stored = JsonDocument.Parse(AsUtf8(entry.Value.Span).ToArray(), JsonReading.Lenient);
            return JsonMerge.Apply(new JsonShape(stored.RootElement, Readings.GetValue(type, JsonReading.Of).Type), updated);
        }
        catch (JsonException error)
        {
            throw new JsonException(
                $"The key \"{CertificateChecks.Show(entry.KeyText)}\" was not updated, because writing it as {typeof(T).Name} could lose data. {error.Message} "
                + "Add those properties to the type, or a [JsonExtensionData] property. To discard them, write the value with UpdateAsync.",
                error.Path, null, null, error);
        }
    }

    private static JsonException Unreadable<T>(in KeyValueEntry entry, JsonException error) => new(
        $"The value of the key \"{CertificateChecks.Show(entry.KeyText)}\" cannot be read as {typeof(T).Name}. {error.Message}",
        error.Path, error.LineNumber, error.BytePositionInLine, error);

    /// <summary>Converts the JSON to UTF-8 without a byte order mark, which editors and shells on Windows put at the start of a file.</summary>
    private static ReadOnlySpan<byte> AsUtf8(ReadOnlySpan<byte> json)
    {
        try
        {
            return json.IsEmpty || TextInput.IsPlainJson(json[0]) ? json : Encoding.UTF8.GetBytes(TextInput.Decode(json.ToArray()));
        }
        catch (DecoderFallbackException)
        {
            throw new JsonException("The value is not valid UTF-8.");
        }
    }
}
