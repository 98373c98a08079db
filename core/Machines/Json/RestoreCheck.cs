using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// Verifies that restored values are the ones that were stored (U4). A member whose type has changed may accept the stored JSON and lose part of it, as a
/// <c>double</c> does with a large <c>long</c>. So each batch is written again after it has been read, and the two are compared. The comparison ignores what a
/// correct release may write differently: added, optional and computed members, the order of members, escapes, trailing zeros, enums, values with a custom
/// converter, and the local times and sort orders of a release without a version.
/// </summary>
internal sealed class RestoreCheck(JsonSerializerOptions options, JsonRules rules)
{
    public static InvalidDataException Changed(string member) => new(
        $"The stored values of {member} would change, because its type or its constructor has changed. "
        + "Undo that change. To convert the values, add a new member, and fill it in OnVersionRaised.");

    /// <param name="stored">A batch as it was stored.</param>
    /// <param name="restored">The same batch as it is written now.</param>
    /// <param name="converter">The converter of the batch's collection.</param>
    /// <param name="member">The name for the collection in an error message.</param>
    /// <exception cref="InvalidDataException">A stored value has changed.</exception>
    public void Verify(ReadOnlyMemory<byte> stored, ReadOnlyMemory<byte> restored, ICollectionConverter converter, string member)
    {
        if (stored.Span.SequenceEqual(restored.Span) || options.ReferenceHandler is not null) return;
        var limits = new JsonDocumentOptions { MaxDepth = RoundTrip.DepthMax + 2 };
        using JsonDocument before = JsonDocument.Parse(stored, limits), after = JsonDocument.Parse(restored, limits);
        VerifyItems(before.RootElement, after.RootElement, ((JsonConverter)converter).Type!, converter.ValueType, member);
    }

    private static ReadOnlySpan<byte> BytesOf(JsonElement value) => JsonMarshal.GetRawUtf8Value(value);

    /// <summary>Returns a value without its quotes and escapes, or without the trailing zeros of its fraction. A marker of a sort order gives null.</summary>
    private static string? TextOf(ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json);
        _ = reader.Read();
        if (reader.TokenType == JsonTokenType.String) return ExactText.IsMark(reader) ? null : ExactText.Read(ref reader);
        bool hasFraction = reader.TokenType == JsonTokenType.Number && json.Contains((byte)'.') && !json.ContainsAny("eE"u8);
        return Encoding.UTF8.GetString(hasFraction ? json.TrimEnd((byte)'0').TrimEnd((byte)'.') : json);
    }

    private static Dictionary<string, JsonElement> PropertiesOf(JsonElement value)
    {
        Dictionary<string, JsonElement> properties = new(StringComparer.Ordinal);
        foreach (JsonProperty property in value.EnumerateObject())
        {
            if (TextOf([(byte)'"', .. JsonMarshal.GetRawUtf8PropertyName(property), (byte)'"']) is { } name) properties[name] = property.Value;
        }

        return properties;
    }

    private static JsonElement[] ItemsOf(JsonElement array) =>
        [.. array.EnumerateArray().Where(static item => item.ValueKind != JsonValueKind.String || TextOf(BytesOf(item)) is not null)];

    /// <summary>Returns whether two strings are in an order that neither the ordinal comparer nor a culture would give them.</summary>
    private static bool AreUnsorted(string? first, string? second) => string.CompareOrdinal(first, second) > 0
        && string.Compare(first, second, StringComparison.OrdinalIgnoreCase) > 0 && $"{first}{second}".All(char.IsAsciiLetterOrDigit);

    private bool IsLocalTime(Type type) => type.Name == "DateTime" && (!rules.IsStrict || rules.IsNative);

    private void Verify(JsonElement stored, JsonElement restored, Type type, string member)
    {
        // A placeholder stands for a collection whose own batches have been verified.
        if (BytesOf(stored).SequenceEqual(BytesOf(restored)) || Hole.IsPlaceholder(BytesOf(stored)) || Hole.IsPlaceholder(BytesOf(restored))) return;
        type = JsonOptions.Unwrap(type);
        if (type.IsEnum || IsLocalTime(type) || !options.TryGetTypeInfo(type, out JsonTypeInfo? json)) return;
        if (!JsonOptions.IsOfSerializer(json.Converter) && json.Converter.GetType().Assembly != typeof(RestoreCheck).Assembly) return;
        if (stored.ValueKind is not (JsonValueKind.Object or JsonValueKind.Array))
        {
            if (TextOf(BytesOf(stored)) != TextOf(BytesOf(restored))) throw Changed(member);
        }
        else if (stored.ValueKind != restored.ValueKind)
        {
            throw Changed(member);
        }
        else if (((json.Converter as ICollectionConverter)?.ValueType ?? json.ElementType) is { } item)
        {
            VerifyItems(stored, restored, type, item, member);
        }
        else if (json.Kind == JsonTypeInfoKind.Object)
        {
            VerifyMembers(PropertiesOf(stored), PropertiesOf(restored), json);
        }
    }

    private void VerifyMembers(Dictionary<string, JsonElement> stored, Dictionary<string, JsonElement> restored, JsonTypeInfo json)
    {
        if (json.PolymorphismOptions is { } family && stored.TryGetValue(family.TypeDiscriminatorPropertyName, out JsonElement kind)
            && family.DerivedTypes.FirstOrDefault(derived => $"{derived.TypeDiscriminator}" == TextOf(BytesOf(kind))).DerivedType is { } named)
            json = options.GetTypeInfo(named);
        foreach (JsonPropertyInfo property in json.Properties.Where(static property => property.CustomConverter is null && StoredMembers.IsRestored(property)))
        {
            if (stored.TryGetValue(property.Name, out JsonElement before) && restored.TryGetValue(property.Name, out JsonElement after))
                Verify(before, after, property.PropertyType, $"{TypeFacts.NameOf(json.Type)}.{StoredMembers.NameOf(property)}");
        }
    }

    private void VerifyItems(JsonElement stored, JsonElement restored, Type collection, Type item, string member)
    {
        if (stored.ValueKind == JsonValueKind.Object)
        {
            if (collection.GenericTypeArguments is [var keyType, _] && IsLocalTime(keyType)) return;
            Dictionary<string, JsonElement> values = PropertiesOf(restored);
            foreach ((string key, JsonElement value) in PropertiesOf(stored))
                Verify(value, values.TryGetValue(key, out JsonElement found) ? found : throw Changed(member), item, member);
            return;
        }

        (JsonElement[] before, JsonElement[] after) = (ItemsOf(stored), ItemsOf(restored));
        if (before.Length != after.Length) throw Changed(member);
        bool isSet = collection.IsGenericType && collection.GetGenericTypeDefinition() == typeof(ImmutableSortedSet<>);
        if (isSet && !rules.IsStrict && !item.IsPrimitive) return;
        for (int i = 0; i < before.Length; i++)
        {
            if (!isSet || item != typeof(string)) Verify(before[i], after[i], item, member);
            else if (i > 0 && AreUnsorted(TextOf(BytesOf(before[i - 1])), TextOf(BytesOf(before[i])))) throw Changed(member);
        }
    }
}
