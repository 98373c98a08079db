using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using DEngine.Core.StateMachine.Json;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// Identifies the members of a command that carry no meaning: a computed property, and an optional property that is null or absent from the entry. A release
/// may add either kind without changing the meaning of its callers' commands. Property initializers are not taken into account, because their values may differ
/// between nodes and over time.
/// </summary>
internal sealed class IgnoredMembers
{
    private readonly HashSet<string> _named = new(StringComparer.OrdinalIgnoreCase);

    /// <param name="entry">The command's JSON, as the log has it.</param>
    public IgnoredMembers(ReadOnlySpan<byte> entry)
    {
        var lenient = new JsonReaderOptions { MaxDepth = RoundTrip.DepthMax, AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip };
        for (var reader = new Utf8JsonReader(entry, lenient); reader.Read();)
        {
            if (reader.TokenType == JsonTokenType.PropertyName) _named.Add(NameAt(ref reader));
        }
    }

    /// <summary>Returns the property for a JSON member, or null if the member is extension data or a type discriminator.</summary>
    public static JsonPropertyInfo? PropertyOf(JsonProperty member, JsonTypeInfo owner) =>
        owner.Properties.FirstOrDefault(property => !property.IsExtensionData && member.NameEquals(property.Name));

    public bool IsIgnored(JsonPropertyInfo property, JsonElement value, JsonTypeInfo owner)
    {
        if (property.IsRequired || property.AssociatedParameter is { IsMemberInitializer: false }) return false;
        JsonObjectCreationHandling creation = property.ObjectCreationHandling
            ?? owner.PreferredPropertyObjectCreationHandling ?? owner.Options.PreferredObjectCreationHandling;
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
            // A dictionary key may be invalid Unicode. No property has such a name.
            return "";
        }
    }
}
