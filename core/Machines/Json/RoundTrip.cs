using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// Verifies that a value survives a JSON round trip. JSON silently drops non-public members, derived types and comparers, among other things. Everything that
/// is written is therefore read back and compared with the original (U4), unless a <see cref="ValueCopier"/> has verified it.
/// </summary>
internal static class RoundTrip
{
    public const int DepthMax = ServiceJson.DepthMax;

    /// <param name="value">The value to write.</param>
    /// <param name="json">The contract to write it with.</param>
    /// <param name="what">The name to use for the value in error messages.</param>
    /// <param name="rules">The JSON rules, or null to treat all equal values as identical.</param>
    /// <param name="readAs">The contract to read the value back with, or null to use the one that it is written with.</param>
    /// <exception cref="NotSupportedException">The value cannot be written or read, or changes when it is read back. The message names the member.</exception>
    public static byte[] Write<T>(T value, JsonTypeInfo<T> json, string what, JsonRules? rules = null, JsonTypeInfo<T>? readAs = null)
    {
        byte[] document;
        try
        {
            document = JsonSerializer.SerializeToUtf8Bytes(value, json);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            throw Reject(json, what, failure);
        }

        Verify(value, document, readAs ?? json, what, rules);
        return document;
    }

    /// <summary>Reads a document back, and compares the result with the value from which it was written.</summary>
    /// <exception cref="NotSupportedException">The document cannot be read, or the value comes back changed. The message names the member.</exception>
    public static void Verify(object? value, ReadOnlySpan<byte> document, JsonTypeInfo json, string what, JsonRules? rules)
    {
        string? difference;
        try
        {
            difference = new ValueComparison(what, rules).OfValues(value, JsonSerializer.Deserialize(document, json));
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            throw Reject(json, what, failure);
        }

        if (difference is not null) throw Reject(json, what, difference);
    }

    public static NotSupportedException Reject(JsonTypeInfo json, string what, string problem) =>
        new($"The {what} of type {TypeFacts.NameOf(json.Type)} does not survive JSON: {problem}.");

    public static NotSupportedException Reject(JsonTypeInfo json, string what, Exception failure) =>
        Reject(json, what, failure is NotSupportedException && FindBaseType(json, failure.Message) is { } family
            ? $"{family} must name each type that derives from it. Put [JsonDerivedType(typeof(TheDerivedType), \"a-name\")] on {family}, once for each. "
                + failure.Message.TrimEnd('.')
            : $"{failure.Message} Look for a constructor that refuses the value, a computed property that throws (mark it [JsonIgnore]), "
                + $"an enum value without a name, an ImmutableArray that was never set, or nesting more than {DepthMax} deep");

    /// <summary>Returns the name of the abstract or polymorphic type that a serializer error refers to, or null if there is none.</summary>
    private static string? FindBaseType(JsonTypeInfo json, string error) => JsonOptions.PartsOf(json)
        .Where(part => part.Kind == JsonTypeInfoKind.Object && (part.Type.IsAbstract || part.PolymorphismOptions is not null))
        .Where(part => error.Contains($"'{part.Type}'", StringComparison.Ordinal))
        .Select(part => TypeFacts.NameOf(part.Type))
        .FirstOrDefault();
}
