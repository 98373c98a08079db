using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using DEngine.Core.StateMachine.Json;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// The members of one written object that say nothing: a computed property, and an optional property with the value that it gets when a caller leaves it out.
/// A release may add either, and the commands of its callers still mean what they did.
/// </summary>
/// <param name="owner">The object.</param>
/// <param name="type">Its contract.</param>
/// <param name="exact">Read it alike on every node, whatever the culture.</param>
internal sealed class SilentMembers(JsonElement owner, JsonTypeInfo type, JsonSerializerOptions exact)
{
    private JsonElement? _bare;

    /// <summary>Null: the member is extension data, or names a derived type.</summary>
    public JsonPropertyInfo? PropertyOf(JsonProperty member) =>
        type.Properties.FirstOrDefault(property => !property.IsExtensionData && member.NameEquals(property.Name));

    public bool Has(JsonPropertyInfo property, JsonElement value)
    {
        if (IsGiven(property)) return false;
        JsonObjectCreationHandling creation =
            property.ObjectCreationHandling ?? type.PreferredPropertyObjectCreationHandling ?? type.Options.PreferredObjectCreationHandling;
        if (property is { Set: null, AssociatedParameter: null } && creation != JsonObjectCreationHandling.Populate) return true;
        JsonElement bare = _bare ??= WithoutOptionalProperties();
        return bare.ValueKind != JsonValueKind.Object ? value.ValueKind == JsonValueKind.Null
            : bare.TryGetProperty(property.Name, out JsonElement usual) && IsSame(value, usual);
    }

    private static bool IsGiven(JsonPropertyInfo property) => property.IsRequired || property.AssociatedParameter is { IsMemberInitializer: false };

    private static bool IsSame(JsonElement value, JsonElement usual)
    {
        try
        {
            return JsonElement.DeepEquals(value, usual);
        }
        catch (ArgumentOutOfRangeException)
        {
            // A JsonElement may hold a number whose exponent is too long to compare.
            return false;
        }
    }

    /// <summary>Only running an initializer shows its value. Undefined: the type refuses to be made so.</summary>
    [SuppressMessage("Design", "CA1031", Justification = "The constructors of the application's messages may throw anything.")]
    private JsonElement WithoutOptionalProperties()
    {
        var given = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(given))
        {
            writer.WriteStartObject();
            foreach (JsonProperty member in owner.EnumerateObject().Where(member => PropertyOf(member) is { } property && IsGiven(property)))
                member.WriteTo(writer);
            writer.WriteEndObject();
        }

        try
        {
            byte[] bare = JsonSerializer.SerializeToUtf8Bytes(JsonSerializer.Deserialize(given.WrittenSpan, exact.GetTypeInfo(type.Type)), type);
            return JsonElement.Parse(bare, new JsonDocumentOptions { MaxDepth = RoundTrip.DepthMax });
        }
        catch (Exception unfit) when (unfit is not OutOfMemoryException)
        {
            return default;
        }
    }
}
