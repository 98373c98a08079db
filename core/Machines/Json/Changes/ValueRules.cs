using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// Creates the rules for the types of one state, and lists the parts that no rule can check at a cost proportional to the change. It uses only the JSON
/// contracts, so the rules are the same under Native AOT.
/// </summary>
/// <param name="usual">The options whose contracts show what a type consists of.</param>
/// <param name="exact">The options with which the state is saved.</param>
/// <param name="rules">The JSON rules of the state.</param>
internal sealed class ValueRules(JsonSerializerOptions usual, JsonSerializerOptions exact, JsonRules rules)
{
    private const string Converted = "has a custom JsonConverter, which must round-trip every value";
    private const string Computed = "is computed for each snapshot, and must never throw: mark it [JsonIgnore]";

    private static readonly Type[] Floats = [typeof(double), typeof(float), typeof(Half)];

    private readonly Dictionary<Type, ValueRule?> _known = [];

    /// <summary>Descriptions of the parts that are not checked, as clauses such as "Order.Total is computed ...".</summary>
    public List<string> Unchecked { get; } = [];

    /// <summary>Returns the rule for a state type, or null if nothing is checked.</summary>
    public ValueRule? OfState(Type type)
    {
        if (usual.DictionaryKeyPolicy is not null) Unchecked.Add("the DictionaryKeyPolicy in its JSON options must not change any key");
        if (usual.ReferenceHandler is null) return Of(type);
        Unchecked.Add("its JSON options have a ReferenceHandler, so no part of the state is checked");
        return null;
    }

    /// <summary>
    /// Returns whether a property may use one of the application's converters. The serializer's converter for a nullable struct may wrap such a converter.
    /// </summary>
    private static bool HasOwnConverter(JsonPropertyInfo property) =>
        property.CustomConverter is { } converter && !(JsonOptions.Unwrap(property.PropertyType).IsEnum && JsonOptions.IsOfSerializer(converter));

    /// <summary>Returns the runtime types that are preserved by a round trip when the given type is the declared one.</summary>
    private static IEnumerable<Type> KindsOf(JsonTypeInfo json) =>
        (json.PolymorphismOptions?.DerivedTypes ?? []).Where(static derived => derived.TypeDiscriminator is not null)
            .Select(static derived => derived.DerivedType)
            .Prepend(json.Type).Where(static type => !type.IsAbstract).Distinct();

    /// <summary>Returns whether keys of a type are compared without application code or the culture. A tuple compares its strings by the culture.</summary>
    private static bool HasFixedOrder(Type key) => key.IsAssignableTo(typeof(ITuple))
        ? Array.TrueForAll(key.GenericTypeArguments, static part => part != typeof(string) && HasFixedOrder(part))
        : Nullable.GetUnderlyingType(key) is { } inner ? HasFixedOrder(inner) : key.IsEnum || TypeFacts.Of(key).IsPlain;

    /// <summary>
    /// Returns whether a type cannot be inspected, because what its converter writes is unknown, or is stored in fields that Native AOT hides.
    /// </summary>
    private bool IsOpaque(Type type)
    {
        if (!JsonOptions.IsOfSerializer(usual.GetTypeInfo(type).Converter)) return true;
        if (Nullable.GetUnderlyingType(type) is { } inner) return IsOpaque(inner);
        return usual.GetTypeInfo(type).Kind == JsonTypeInfoKind.None && (type == typeof(object) || !(type.IsEnum || TypeFacts.Of(type).IsPlain));
    }

    private ValueRule? Of(Type declared)
    {
        if (_known.TryGetValue(declared, out ValueRule? known)) return known;
        if (IsOpaque(declared))
        {
            Unchecked.Add($"{TypeFacts.NameOf(JsonOptions.Unwrap(declared))} {Converted}");
            return _known[declared] = null;
        }

        if (Nullable.GetUnderlyingType(declared) is { } inner) return Of(inner);
        JsonTypeInfo json = usual.GetTypeInfo(declared);
        if (json.Kind == JsonTypeInfoKind.None) return TypeFacts.IsAlwaysSaved(declared) ? null : new ReadBackRule(exact.GetTypeInfo(declared), rules);
        if (json.Kind != JsonTypeInfoKind.Object) return _known[declared] = OfCollection(json);

        var record = new RecordRule(declared);
        _known[declared] = record;
        foreach (Type kind in KindsOf(json))
            record.Kinds[kind] = HasSmallMembers(kind, [declared]) ? new ReadBackRule(exact.GetTypeInfo(declared), rules) : OfMembers(exact.GetTypeInfo(kind));
        return record;
    }

    private CollectionRule OfCollection(JsonTypeInfo json)
    {
        Type? sorted = TypeFacts.Is(json.Type, typeof(ImmutableSortedSet<>)) ? json.ElementType : json.KeyType;
        if (sorted is not null && !HasFixedOrder(sorted))
            Unchecked.Add($"{TypeFacts.NameOf(sorted)} is sorted by its CompareTo, which must give the same order on every thread: "
                + "compare strings with string.CompareOrdinal");
        ValueRule? keys = json.KeyType is not { } key ? null : Floats.Contains(key) && !IsOpaque(key) ? new FiniteKeyRule() : Of(key);
        return new CollectionRule(exact.GetTypeInfo(json.Type), rules, keys, Of(json.ElementType!), IsSmall(json.ElementType!, []));
    }

    private MembersRule OfMembers(JsonTypeInfo json)
    {
        List<(JsonPropertyInfo, ValueRule?)> members = [];
        foreach (JsonPropertyInfo property in json.Properties.Where(static property => property.Get is not null))
        {
            string name = $"{TypeFacts.NameOf(json.Type)}.{StoredMembers.NameOf(property)}";
            if (!StoredMembers.IsRestored(property)) Unchecked.Add($"{name} {Computed}");
            else if (HasOwnConverter(property)) Unchecked.Add($"{name} {Converted}");
            else members.Add((property, property.CustomConverter is null ? Of(property.PropertyType) : null));
            if ((property.NumberHandling ?? json.NumberHandling) is { } handling
                && !handling.HasFlag(JsonNumberHandling.AllowNamedFloatingPointLiterals) && HoldsFloats(property.PropertyType))
                Unchecked.Add($"{name} has a JsonNumberHandling, and must never be NaN or infinite: add AllowNamedFloatingPointLiterals");
        }

        return new MembersRule([.. members], OfConstructor(json));

        static bool HoldsFloats(Type type) => Floats.Contains(type) || Array.Exists(type.GenericTypeArguments, HoldsFloats);
    }

    private ConstructorRule? OfConstructor(JsonTypeInfo json)
    {
        JsonPropertyInfo[] parameters =
            [.. json.Properties.Where(static property => property is { Get: not null, AssociatedParameter.IsMemberInitializer: false })
            .OrderBy(static property => property.AssociatedParameter!.Position)];
        if (parameters.Length == 0) return null;
        if (json.ConstructorAttributeProvider is ConstructorInfo constructor && constructor.GetParameters().Length == parameters.Length)
            return new(constructor, parameters, rules);
        Unchecked.Add($"the constructor of {TypeFacts.NameOf(json.Type)} must accept every value that the record can hold, and store it unchanged");
        return null;
    }

    /// <summary>
    /// Returns whether a type contains no collection, nothing opaque, and no value of an enclosing type. Such a value can be written in full after each change.
    /// </summary>
    private bool HasSmallMembers(Type kind, Type[] around) => usual.GetTypeInfo(kind).Properties.All(property =>
        property.Get is null || (property.CustomConverter is null ? IsSmall(property.PropertyType, around) : !HasOwnConverter(property)));

    private bool IsSmall(Type declared, Type[] around)
    {
        if (!usual.TryGetTypeInfo(declared, out _) || IsOpaque(declared)) return false;
        JsonTypeInfo json = usual.GetTypeInfo(JsonOptions.Unwrap(declared));
        return json.Kind == JsonTypeInfoKind.None
            || (json.Kind == JsonTypeInfoKind.Object && !around.Contains(json.Type)
                && KindsOf(json).All(kind => HasSmallMembers(kind, [.. around, json.Type])));
    }
}
