using System.Collections.Immutable;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using DEngine.Core.StateMachine.Json;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// Computes a hash of a message's meaning, independent of how its JSON is written. The order of members, dictionary keys and set items is ignored, as are the
/// scale of a number, the offset of a date, and <see cref="IgnoredMembers"/>. Snapshots contain these hashes, so only a new feature level may change them.
/// </summary>
/// <param name="ignored">The members of the message that are ignored.</param>
internal sealed class MeaningHash(IgnoredMembers ignored)
{
    private static readonly JsonDocumentOptions Deep = new() { MaxDepth = RoundTrip.DepthMax };

    private static readonly Type[] Sets =
        [typeof(HashSet<>), typeof(ISet<>), typeof(IReadOnlySet<>), typeof(SortedSet<>), typeof(ImmutableSortedSet<>), typeof(IImmutableSet<>)];

    /// <param name="message">An instance of the contract's type.</param>
    /// <param name="contract">See <see cref="MessageFormat.Contract"/>. It leaves out each optional parameter that equals its default.</param>
    public ulong Of(object? message, JsonTypeInfo contract)
    {
        // Serializing normalizes strings, enums, IDs and anything that has a converter.
        using var document = JsonDocument.Parse(JsonSerializer.SerializeToUtf8Bytes(message, contract), Deep);
        return OfValue(document.RootElement, contract);
    }

    /// <param name="value">The value as it was serialized.</param>
    /// <param name="type">The contract of the value, or null if only the JSON is known.</param>
    private ulong OfValue(JsonElement value, JsonTypeInfo? type) => value.ValueKind switch
    {
        JsonValueKind.Object => Combine("{"u8, OfMembers(value, type), isOrdered: DefinitionOf(type) == typeof(OrderedDictionary<,>)),
        JsonValueKind.Array => Combine("["u8, OfItems(value, Inside(type, type?.ElementType)), isOrdered: !Sets.Contains(DefinitionOf(type))),
        JsonValueKind.String => OfText(JsonMarshal.GetRawUtf8Value(value)[1..^1], type),
        JsonValueKind.Number => OfNumber(value.GetRawText()),
        _ => Hash("="u8, JsonMarshal.GetRawUtf8Value(value)),
    };

    private List<ulong> OfItems(JsonElement items, JsonTypeInfo? itemType) => [.. items.EnumerateArray().Select(item => OfValue(item, itemType))];

    private List<ulong> OfMembers(JsonElement owner, JsonTypeInfo? declared)
    {
        JsonTypeInfo? type = DerivedTypeOf(owner, declared) ?? declared, keyType = Inside(type, type?.KeyType), itemType = Inside(type, type?.ElementType);
        List<ulong> members = [];
        foreach (JsonProperty member in owner.EnumerateObject())
        {
            JsonPropertyInfo? property = type is { Kind: JsonTypeInfoKind.Object } ? IgnoredMembers.PropertyOf(member, type) : null;
            if (property is not null && ignored.IsIgnored(property, member.Value, type!)) continue;
            var hash = default(StateHash);
            hash.Add(OfText(JsonMarshal.GetRawUtf8PropertyName(member), keyType));
            hash.Add(OfValue(member.Value, property is { CustomConverter: null } ? Inside(type, property.PropertyType) : itemType));
            members.Add(hash.Value());
        }

        return members;
    }

    private static ulong OfText(ReadOnlySpan<byte> text, JsonTypeInfo? type) =>
        type?.Converter is ZonedDateConverter ? Hash("@"u8, Encoding.ASCII.GetBytes(InstantOf(text)))
        : type?.Type == typeof(decimal) && type.Converter.GetType().Assembly == typeof(JsonSerializer).Assembly ? OfNumber(Encoding.UTF8.GetString(text))
        : Hash("\""u8, text);

#pragma warning disable RS0030 // The date is a value in a caller's message, and no clock is read.
    private static string InstantOf(ReadOnlySpan<byte> date) =>
        JsonElement.Parse([(byte)'"', .. date, (byte)'"']).GetDateTimeOffset().UtcTicks.ToString(CultureInfo.InvariantCulture);
#pragma warning restore RS0030

    /// <summary>
    /// Hashes a number by its digits and its power of ten, which is exact for any length. For example, 1.50, 15e-1 and 0.15E1 are all normalized to 15e-1.
    /// </summary>
    private static ulong OfNumber(string number)
    {
        string[] parts = number.Split('e', 'E'), sides = parts[0].TrimStart('-').Split('.');
        string all = string.Concat(sides).TrimStart('0'), digits = all.TrimEnd('0');
        bool hasPower = int.TryParse(parts.ElementAtOrDefault(1) ?? "0", NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int written);
        long power = (long)written + (all.Length - digits.Length) - (sides.ElementAtOrDefault(1)?.Length ?? 0);
        string text = digits.Length == 0 ? "0" : !hasPower ? number
            : string.Create(CultureInfo.InvariantCulture, $"{(number[0] == '-' ? "-" : "")}{digits}e{power}");
        return Hash("#"u8, Encoding.UTF8.GetBytes(text));
    }

    private static JsonTypeInfo? DerivedTypeOf(JsonElement owner, JsonTypeInfo? declared)
    {
        if (declared?.PolymorphismOptions is not { } family || !owner.TryGetProperty(family.TypeDiscriminatorPropertyName, out JsonElement name)) return null;
        object? discriminator = name.ValueKind == JsonValueKind.Number ? name.GetInt32() : name.GetString();
        return Inside(declared, family.DerivedTypes.FirstOrDefault(derived => Equals(derived.TypeDiscriminator, discriminator)).DerivedType);
    }

    private static JsonTypeInfo? Inside(JsonTypeInfo? owner, Type? part) =>
        owner is not null && part is not null && owner.Options.TryGetTypeInfo(JsonOptions.Unwrap(part), out JsonTypeInfo? type) ? type : null;

    private static Type? DefinitionOf(JsonTypeInfo? type) => type is { Type.IsGenericType: true } ? type.Type.GetGenericTypeDefinition() : null;

    private static ulong Combine(ReadOnlySpan<byte> kind, List<ulong> parts, bool isOrdered)
    {
        if (!isOrdered) parts.Sort();
        var hash = default(StateHash);
        hash.Add(kind);
        foreach (ulong part in parts) hash.Add(part);
        return hash.Value();
    }

    private static ulong Hash(ReadOnlySpan<byte> kind, ReadOnlySpan<byte> text)
    {
        var hash = default(StateHash);
        hash.Add(kind);
        hash.Add(text);
        return hash.Value();
    }
}
