using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using static DEngine.JsonTypes;

namespace DEngine;

/// <summary>Reads the JSON of any entry: that of a range, a transaction's answer or a watch's event.</summary>
public static class JsonEntryExtensions
{
    /// <summary>The value as an object. Names match in any case; comments, trailing commas, numbers in quotes and a byte order mark are accepted.</summary>
    /// <exception cref="JsonException">The value is not of that type. The message names the key.</exception>
    public static T Json<T>(this KeyValueEntry entry, JsonTypeInfo<T> type) => StoredJson.Read(entry, type);

    /// <inheritdoc cref="Json{T}(KeyValueEntry, JsonTypeInfo{T})"/>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static T Json<T>(this KeyValueEntry entry) => entry.Json(Of<T>());

    /// <inheritdoc cref="Json{T}(KeyValueEntry, JsonTypeInfo{T})"/>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static T Json<T>(this KeyValueEntry entry, JsonSerializerOptions json) => entry.Json(Of<T>(json));
}
