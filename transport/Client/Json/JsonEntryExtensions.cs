using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using static DEngine.JsonTypes;

namespace DEngine;

/// <summary>Extension methods that deserialize the JSON value of an entry from a range read, a transaction response or a watch event.</summary>
public static class JsonEntryExtensions
{
    /// <summary>
    /// Deserializes the entry's value from JSON. Property names are matched case-insensitively where the type allows it. Comments, trailing commas, quoted
    /// numbers and a byte order mark are accepted.
    /// </summary>
    /// <exception cref="JsonException">The value cannot be deserialized as the requested type. The message names the key.</exception>
    public static T Json<T>(this KeyValueEntry entry, JsonTypeInfo<T> type) => StoredJson.Read(entry, type);

    /// <inheritdoc cref="Json{T}(KeyValueEntry, JsonTypeInfo{T})"/>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static T Json<T>(this KeyValueEntry entry) => entry.Json(Of<T>());

    /// <inheritdoc cref="Json{T}(KeyValueEntry, JsonTypeInfo{T})"/>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static T Json<T>(this KeyValueEntry entry, JsonSerializerOptions json) => entry.Json(Of<T>(json));
}
