using System.Collections;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// Lists the differences that <see cref="RoundTrip"/> tolerates in the commands and replies of a database. They lose no data, and matter only for a value that
/// can become part of a state in memory, as a service's messages can. Thread-safe.
/// </summary>
internal sealed class MessageTolerance
{
    /// <summary>The types for which the application has a converter.</summary>
    private readonly Type[] _converted;

    /// <summary>The members that the application has excluded with <see cref="JsonIgnoreAttribute"/>, such as caches.</summary>
    private readonly HashSet<(Type Owner, string Name)> _ignored;

    private MessageTolerance(JsonTypeInfo message)
    {
        List<JsonTypeInfo> parts = JsonOptions.PartsOf(message);
        IEnumerable<Type> ofTypes = parts.Where(part => !JsonOptions.IsOfSerializer(part.Converter)).Select(part => part.Type);
        IEnumerable<Type> ofProperties = parts.SelectMany(part => part.Properties)
            .Where(property => property.CustomConverter is not null).Select(property => property.PropertyType);
        _converted = [.. ofTypes.Concat(ofProperties).Select(JsonOptions.Unwrap).Where(type => type != typeof(object)).Distinct()];
        _ignored = [.. parts.SelectMany(part => part.Properties).Where(property => property is { Get: null, Set: null })
            .Select(property => (property.DeclaringType, StoredMembers.NameOf(property)))];
    }

    /// <summary>Returns the rules for checking one type of message.</summary>
    /// <param name="message">The contract of the message.</param>
    /// <param name="actsNative">See <see cref="JsonRules.SimulatesNativeAot"/>.</param>
    public static JsonRules RulesFor(JsonTypeInfo message, bool actsNative = false) => new(new JsonWarnings(), IsStrict: false)
    {
        Tolerance = new MessageTolerance(message),
        Members = StoredMembers.For(message.Options, actsNative).WithGetters(),
    };

    /// <summary>Returns the items that were read back, sorted ordinally if the original is, because JSON does not record a comparer.</summary>
    public static IEnumerable InOrderOf(IEnumerable written, IEnumerable read) => written.GetType() == read.GetType() && IsSortedOrdinally(written)
        ? KeysOf(read).Zip(read.Cast<object>()).OrderBy(pair => pair.First, StringComparer.Ordinal).Select(pair => pair.Second)
        : read;

    /// <summary>Returns true if two values have the same data although their fields may differ, for example because one of them has filled a cache.</summary>
    public bool AreEquivalent(object written, object read)
    {
        // A member of type object is written with all the data of its runtime type, and is read as JSON.
        if (read is JsonElement || (written, read) is (JsonNode, JsonNode) or (JsonDocument, JsonDocument)) return true;
        if (written.GetType() == read.GetType() && IsMemoryOfNumbers(written.GetType())) return true;
        foreach (Type type in _converted)
        {
            if (type.IsInstanceOfType(written)) return written.Equals(read);
        }

        return false;
    }

    public bool Ignores(StoredMember member) => _ignored.Contains((member.Owner, member.Name));

    private static bool IsSortedOrdinally(IEnumerable collection)
    {
        Type type = collection.GetType();
        if (TypeFacts.Of(type).TextOrder is { } comparer) return StringComparer.Ordinal.Equals(comparer.GetValue(collection));

        // Native AOT hides the comparers of these collections, so only their keys can show the order.
        bool isSorted = TypeFacts.Is(type, typeof(SortedDictionary<,>)) || TypeFacts.Is(type, typeof(SortedList<,>)) || TypeFacts.Is(type, typeof(SortedSet<>));
        return isSorted && type.GenericTypeArguments[0] == typeof(string) && KeysOf(collection).SequenceEqual(KeysOf(collection).Order(StringComparer.Ordinal));
    }

    private static IEnumerable<string> KeysOf(IEnumerable collection) => (collection is IDictionary dictionary ? dictionary.Keys : collection).Cast<string>();

    private static bool IsMemoryOfNumbers(Type type) => (TypeFacts.Is(type, typeof(ReadOnlyMemory<>)) || TypeFacts.Is(type, typeof(Memory<>)))
        && type.GenericTypeArguments[0] is { IsPrimitive: true } item && item != typeof(char);
}
