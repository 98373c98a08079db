using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace DEngine;

/// <summary>A stored JSON value together with the contract that deserializes it, which shows what the application's type does not know of that value.</summary>
/// <param name="Json">The stored value.</param>
/// <param name="Type">The contract of the value's type.</param>
/// <param name="Converted">If the value is a property that has its own converter, returns the value as that converter reads and writes it.</param>
internal sealed record JsonShape(JsonElement Json, JsonTypeInfo Type, Func<JsonElement>? Converted = null)
{
    /// <summary>Gets the contract. That of a nullable struct does not list any properties, so it is replaced with the struct's own.</summary>
    public JsonTypeInfo Type { get; } =
        Type.Kind == JsonTypeInfoKind.None ? Type : JsonReading.Find(Type.Options, Nullable.GetUnderlyingType(Type.Type)) ?? Type;

    /// <summary>Gets whether a converter reads the value, so that the contract does not list its properties.</summary>
    public bool IsOpaque => Converted is not null || Type.Kind == JsonTypeInfoKind.None;

    /// <summary>Gets the properties of this object that its type does not have.</summary>
    public IEnumerable<JsonProperty> Unknown => Json.ValueKind == JsonValueKind.Object && Type.Kind == JsonTypeInfoKind.Object && !IsOpaque
        && !Contract.Properties.Any(static property => property.IsExtensionData)
            ? Json.EnumerateObject().Where(property => FindProperty(property.Name) is null && !IsMetadata(property.Name))
            : [];

    /// <summary>Gets the objects and arrays in the known properties of this object or dictionary, under the names with which they are written.</summary>
    public IEnumerable<(string Name, JsonShape Shape)> Members => Json.ValueKind != JsonValueKind.Object || IsOpaque ? []
        : from property in Json.EnumerateObject()
          where IsContainer(property.Value)
          let member = ToMember(property)
          where member is not null
          select member.Value;

    /// <summary>Gets the objects and arrays in this array.</summary>
    public IEnumerable<JsonShape> Items => Json.ValueKind == JsonValueKind.Array && !IsOpaque && FindType(Type.ElementType) is { } type
        ? Json.EnumerateArray().Where(IsContainer).Select(item => new JsonShape(item, type))
        : [];

    /// <summary>Gets whether deserializing and serializing this value would lose a property, at any depth.</summary>
    public bool HasUnknown => IsOpaque ? Lacks(RoundTrip(), Json)
        : Unknown.Any() || Members.Any(static member => member.Shape.HasUnknown) || Items.Any(static item => item.HasUnknown);

    /// <summary>Gets the contract of the derived type that the object's discriminator names, or else that of the declared type.</summary>
    private JsonTypeInfo Contract => field ??= FindType(FindDerivedType(Json)) ?? Type;

    public static bool IsContainer(JsonElement json) => json.ValueKind is JsonValueKind.Object or JsonValueKind.Array;

    /// <summary>Returns the value as the application would write it if it changed nothing.</summary>
    public JsonElement RoundTrip() => Converted?.Invoke() ?? JsonSerializer.SerializeToElement(Json.Deserialize(Type), Type);

    /// <summary>Returns whether another object has the same derived type as this one, and is not merely a reference to an object elsewhere.</summary>
    public bool HasSameType(JsonElement other) => (Type.Options.ReferenceHandler is null || !other.TryGetProperty("$ref", out _))
        && (Discriminator(Json) is { } own ? Discriminator(other)?.ToString() == own.ToString() : (FindDerivedType(other) ?? Type.Type) == Type.Type);

    /// <summary>Returns whether a converter has dropped a property that has a value. It may have changed the case of names.</summary>
    private static bool Lacks(JsonElement written, JsonElement stored) => (stored.ValueKind, written.ValueKind) switch
    {
        (JsonValueKind.Array, JsonValueKind.Array) => written.EnumerateArray().Zip(stored.EnumerateArray()).Any(static pair => Lacks(pair.First, pair.Second)),
        (JsonValueKind.Object, JsonValueKind.Object) => !JsonElement.DeepEquals(written, stored) && stored.EnumerateObject().Any(property =>
            property.Value.ValueKind != JsonValueKind.Null
            && written.EnumerateObject().All(
                kept => !kept.Name.Equals(property.Name, StringComparison.OrdinalIgnoreCase) || Lacks(kept.Value, property.Value))),
        _ => false,
    };

    private (string Name, JsonShape Shape)? ToMember(JsonProperty stored)
    {
        // With a reference handler, an array is written as an object that has the items in "$values".
        if (Type.Kind == JsonTypeInfoKind.Enumerable) return (stored.Name, new JsonShape(stored.Value, Type));
        JsonPropertyInfo? property = FindProperty(stored.Name);
        if (property?.CustomConverter is not null)
            return (property.Name, new JsonShape(stored.Value, Type, () => RoundTrip().TryGetProperty(property.Name, out JsonElement value) ? value : default));
        return FindType(property?.PropertyType ?? Type.ElementType) is { } type ? (property?.Name ?? stored.Name, new JsonShape(stored.Value, type)) : null;
    }

    /// <summary>An ignored property is in the contract without accessors, and counts as unknown.</summary>
    private JsonPropertyInfo? FindProperty(string name) => Contract.Properties.FirstOrDefault(property => (property.Get is not null || property.Set is not null)
        && name.Equals(property.Name, Type.Options.PropertyNameCaseInsensitive ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal));

    private bool IsMetadata(string name) => (name is "$id" or "$ref" && Type.Options.ReferenceHandler is not null)
        || (name == Type.PolymorphismOptions?.TypeDiscriminatorPropertyName && FindDerivedType(Json) is not null);

    private JsonElement? Discriminator(JsonElement json) => Type.PolymorphismOptions is { } options && json.ValueKind == JsonValueKind.Object
        && json.TryGetProperty(options.TypeDiscriminatorPropertyName, out JsonElement value) ? value : null;

    private Type? FindDerivedType(JsonElement json) => Discriminator(json)?.ToString() is { } name
        ? Type.PolymorphismOptions!.DerivedTypes.FirstOrDefault(derived => FormattableString.Invariant($"{derived.TypeDiscriminator}") == name).DerivedType
        : null;

    private JsonTypeInfo? FindType(Type? type) => JsonReading.Find(Type.Options, type);
}
