using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace DEngine;

/// <summary>
/// Describes how one type is deserialized. Where names cannot be matched case-insensitively, a name in the wrong case is an error, not a missing property.
/// </summary>
/// <param name="Type">The type's contract, made as lenient as possible.</param>
internal sealed record JsonReading(JsonTypeInfo Type)
{
    public static readonly JsonDocumentOptions Lenient = new()
    {
        AllowTrailingCommas = true,
        CommentHandling = JsonCommentHandling.Skip,
        MaxDepth = int.MaxValue,
    };

    public static JsonReading Of(JsonTypeInfo type)
    {
        // A contract that the caller created or modified manually cannot be recreated from its options.
        if (!type.Options.IsReadOnly || Find(type.Options, type.Type) != type) return new(type);

        // A JsonNode inherits the case-insensitive option, but may have names that differ only in case. So may a type's properties, in which case the type has
        // no case-insensitive contract.
        return new((HasNodes(type, []) ? null : Derive(type, ignoresCase: true)) ?? Derive(type, type.Options.PropertyNameCaseInsensitive) ?? type);
    }

    /// <exception cref="JsonException">The JSON has a property whose name matches the type's only if case is ignored.</exception>
    public void CheckNames(ReadOnlySpan<byte> json)
    {
        if (Type.Options.PropertyNameCaseInsensitive || Type.Kind == JsonTypeInfoKind.None) return;
        using JsonDocument document = JsonDocument.Parse(json.ToArray(), Lenient);
        CheckNames(document.RootElement, Type);
    }

    private static JsonTypeInfo? Derive(JsonTypeInfo type, bool ignoresCase)
    {
        var options = new JsonSerializerOptions(type.Options)
        {
            PropertyNameCaseInsensitive = ignoresCase,
            NumberHandling = type.Options.NumberHandling | JsonNumberHandling.AllowReadingFromString,
            ReadCommentHandling = JsonCommentHandling.Skip,
            AllowTrailingCommas = true,
        };
        options.MakeReadOnly();
        return Find(options, type.Type);
    }

    public static JsonTypeInfo? Find(JsonSerializerOptions options, Type? type)
    {
        try
        {
            return type is not null && options.TryGetTypeInfo(type, out JsonTypeInfo? found) ? found : null;
        }
        catch (Exception error) when (error is InvalidOperationException or NotSupportedException or ArgumentException)
        {
            return null;
        }
    }

    private static bool HasNodes(JsonTypeInfo type, HashSet<Type> seen) => typeof(JsonNode).IsAssignableFrom(type.Type) || (seen.Add(type.Type)
        && type.Properties.Select(static property => property.PropertyType).Append(type.ElementType)
            .Concat(type.PolymorphismOptions?.DerivedTypes.Select(static derived => derived.DerivedType) ?? [])
            .Any(part => Find(type.Options, part) is { } found && HasNodes(found, seen)));

    private static void CheckNames(JsonElement json, JsonTypeInfo? type)
    {
        if (type is { Kind: JsonTypeInfoKind.Enumerable } && json.ValueKind == JsonValueKind.Array)
        {
            foreach (JsonElement item in json.EnumerateArray()) CheckNames(item, Find(type.Options, type.ElementType));
        }

        if (type is not { Kind: JsonTypeInfoKind.Object or JsonTypeInfoKind.Dictionary } || json.ValueKind != JsonValueKind.Object) return;
        foreach (JsonProperty given in json.EnumerateObject())
        {
            JsonPropertyInfo? exact = type.Properties.FirstOrDefault(property => given.NameEquals(property.Name));
            if (exact is null && type.Properties.FirstOrDefault(property => given.Name.Equals(property.Name, StringComparison.OrdinalIgnoreCase)) is { } meant
                && !json.TryGetProperty(meant.Name, out _))
            {
                throw new JsonException(
                    $"The JSON has the property \"{given.Name}\" instead of \"{meant.Name}\", and this type is deserialized case-sensitively. Pass the "
                    + "serializer options that the value was written with.");
            }

            CheckNames(given.Value, Find(type.Options, exact?.PropertyType ?? type.ElementType));
        }
    }
}
