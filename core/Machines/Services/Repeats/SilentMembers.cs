using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using DEngine.Core.StateMachine.Json;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// The members of a command that say nothing: a computed property, and an optional property that is null or that the entry does not name. A release may add either,
/// and the commands of its callers still mean what they did. No initializer decides this, because its value may differ between nodes and days.
/// </summary>
internal sealed class SilentMembers
{
    private readonly HashSet<string> _named = new(StringComparer.OrdinalIgnoreCase);

    /// <param name="entry">The command's JSON, as the log has it.</param>
    public SilentMembers(ReadOnlySpan<byte> entry)
    {
        var lenient = new JsonReaderOptions { MaxDepth = RoundTrip.DepthMax, AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip };
        for (var reader = new Utf8JsonReader(entry, lenient); reader.Read();)
        {
            if (reader.TokenType == JsonTokenType.PropertyName) _named.Add(NameAt(ref reader));
        }
    }

    /// <summary>Null: the member is extension data, or names a derived type.</summary>
    public static JsonPropertyInfo? PropertyOf(JsonProperty member, JsonTypeInfo owner) =>
        owner.Properties.FirstOrDefault(property => !property.IsExtensionData && member.NameEquals(property.Name));

    public bool Has(JsonPropertyInfo property, JsonElement value, JsonTypeInfo owner)
    {
        if (property.IsRequired || property.AssociatedParameter is { IsMemberInitializer: false }) return false;
        JsonObjectCreationHandling creation = property.ObjectCreationHandling ?? owner.PreferredPropertyObjectCreationHandling ?? owner.Options.PreferredObjectCreationHandling;
        bool isComputed = property is { Set: null, AssociatedParameter: null } && creation != JsonObjectCreationHandling.Populate;
        return isComputed || value.ValueKind == JsonValueKind.Null || !_named.Contains(property.Name);
    }

    private static string NameAt(ref Utf8JsonReader reader)
    {
        try
        {
            return reader.GetString()!;
        }
        catch (InvalidOperationException)
        {
            // The key of a dictionary may be no valid Unicode. No property has such a name.
            return "";
        }
    }
}
