using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace DEngine;

/// <summary>Finds a type's JSON contract for the calls that are not given one.</summary>
internal static class JsonTypes
{
    public const string NeedsReflection = "In a trimmed application, pass the JsonTypeInfo of a source-generated JsonSerializerContext.";

    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static JsonTypeInfo<T> Of<T>() => Of<T>(JsonSerializerOptions.Default);

    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static JsonTypeInfo<T> Of<T>(JsonSerializerOptions json)
    {
        ArgumentNullException.ThrowIfNull(json);
        if (!JsonSerializer.IsReflectionEnabledByDefault && (json.TypeInfoResolver is null || json == JsonSerializerOptions.Default))
            throw new NotSupportedException($"{typeof(T).Name} cannot be read or written as JSON, because reflection is off. {NeedsReflection}");
        json.MakeReadOnly(populateMissingResolver: true);
        return json.GetTypeInfo<T>();
    }
}
