using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace DEngine.Core.StateMachine.Json;

/// <summary>Rejects, at startup, state types that would silently lose data much later, at the first restore from a snapshot (U4).</summary>
internal sealed class StateShape
{
    private readonly JsonTypeInfo _state;
    private readonly StoredMembers _members;
    private readonly HashSet<Type> _seen = [];

    /// <summary>The types that may have fields which reflection cannot see in this application.</summary>
    private readonly List<Type> _typesWithHiddenFields = [];

    /// <summary>The properties that JSON writes and never reads, such as "Coupon.IsExpired".</summary>
    private readonly List<string> _computed = [];

    private StateShape(JsonTypeInfo state, StoredMembers members) => (_state, _members) = (state, members);

    /// <exception cref="InvalidDataException">The document does not match the type.</exception>
    public static T Read<T>(ReadOnlySpan<byte> document, JsonTypeInfo<T> json, string what)
    {
        try
        {
            return JsonSerializer.Deserialize(document, json)!;
        }
        catch (Exception unfit) when (unfit is not OutOfMemoryException)
        {
            throw Unreadable(what, typeof(T), unfit);
        }
    }

    public static InvalidDataException Unreadable(string what, Type type, Exception unfit, string where = "") =>
        new($"{what} cannot be read as {TypeFacts.NameOf(type)}. Nothing is lost: run a version of the application that can read it. {unfit.Message}{where}",
            unfit);

    /// <param name="state">The contract of the state, under the strict options.</param>
    /// <param name="rules">The rules, which receive warnings about anything that cannot be checked, or null if all fields are visible.</param>
    /// <exception cref="NotSupportedException">A part of the state is mutable, or does not survive JSON.</exception>
    public static void Check(JsonTypeInfo state, JsonRules? rules = null)
    {
        var shape = new StateShape(state, rules?.Members ?? StoredMembers.OfRuntime);
        shape.Check(state.Type, "state");
        if (shape._computed.Count > 0)
        {
            rules?.Warnings.Add($"Its state has computed properties, which nodes save and compare: {string.Join(", ", shape._computed)}. "
                + "A property that reads a clock, the culture or anything else outside its record halts the state machine, even when a single node restarts, "
                + "so mark it [JsonIgnore]. A property that reads only its own record is safe. Read \"Computed properties\" in docs/guides/determinism.md "
                + "first, because the attribute also changes the replies, events and external calls that contain the type.");
        }

        if (shape._typesWithHiddenFields.Count == 0) return;
        rules?.Warnings.Add($"Native AOT hides the fields of {string.Join(", ", shape._typesWithHiddenFields.Select(TypeFacts.NameOf))}, "
            + "so any data that is not serialized to JSON would be silently lost when a snapshot is restored. "
            + "Put [DynamicDependency(DynamicallyAccessedMemberTypes.AllFields, "
            + $"typeof({TypeFacts.NameOf(shape._typesWithHiddenFields[0])}))] on the state machine's constructor, for each of these types.");
    }

    private void Check(Type type, string path)
    {
        type = JsonOptions.Unwrap(type);
        if (!_seen.Add(type)) return;
        JsonTypeInfo json = _state.Options.GetTypeInfo(type);
        string name = TypeFacts.NameOf(type);
        if (type == typeof(object)) throw Reject(path, "has the type object, which does not round-trip through JSON. Declare it with a specific type");
        if (TypeFacts.IsHashTable(type) && json.Kind != JsonTypeInfoKind.None)
        {
            throw Reject(path, $"has no fixed order: {name} is ordered by hash codes, which can differ between processes, so Apply would enumerate it "
                + "differently on each node. Use ImmutableSortedDictionary or ImmutableSortedSet, with StringComparer.Ordinal for strings");
        }

        if (type.IsArray || json.Kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary)
        {
            if (!CollectionConverters.Knows(type))
            {
                throw Reject(path, $"may change in place, or has no fixed order: its type is {name}. "
                    + "Use ImmutableList, ImmutableArray, ImmutableQueue, ImmutableSortedDictionary or ImmutableSortedSet");
            }

            if (json.KeyType is { } key && _state.Options.GetTypeInfo(key).Kind != JsonTypeInfoKind.None)
                throw Reject(path, $"has keys that JSON cannot write: their type is {TypeFacts.NameOf(key)}. Use strings, numbers, enums or Guids");
            Check(json.ElementType!, $"{path}[]");
        }

        if (json.Kind != JsonTypeInfoKind.Object) return;
        if (type.IsAbstract && json.PolymorphismOptions is null)
            throw Reject(path, $"is abstract. Add a [JsonDerivedType] attribute to {name} for each type that derives from it");
        foreach (JsonDerivedType derived in json.PolymorphismOptions?.DerivedTypes ?? []) Check(derived.DerivedType, path);
        if (type.IsAbstract) return;
        _computed.AddRange(json.Properties.Where(static property => property.Get is not null && !StoredMembers.IsRestored(property))
            .Select(property => $"{name}.{StoredMembers.NameOf(property)}"));
        if (_members.MayHideFields(json)) _typesWithHiddenFields.Add(type);
        foreach (FieldInfo field in _members.FieldsOf(type)) CheckMember(json, TypeFacts.NameOf(field), field.FieldType, field.IsInitOnly, path);
        foreach (JsonPropertyInfo property in _members.WithoutField(json))
            CheckMember(json, StoredMembers.NameOf(property), property.PropertyType, IsInitOnly(property), path);
    }

    private static bool IsInitOnly(JsonPropertyInfo property) => property.AttributeProvider switch
    {
        PropertyInfo { SetMethod: { } setter } =>
            setter.ReturnParameter.GetRequiredCustomModifiers().Any(static modifier => modifier.Name == nameof(IsExternalInit)),
        FieldInfo field => field.IsInitOnly,
        _ => true,
    };

    private void CheckMember(JsonTypeInfo owner, string name, Type type, bool isInitOnly, string path)
    {
        string member = $"{TypeFacts.NameOf(owner.Type)}.{name}";
        path = $"{path}.{name}";
        if (!isInitOnly && !owner.Type.IsValueType) throw Reject(path, $"may change in place. Make {member} init-only");
        JsonPropertyInfo? property = owner.Properties.FirstOrDefault(property => StoredMembers.NameOf(property) == name);
        if (property is null || !StoredMembers.IsRestored(property))
            throw Reject(path, $"would be missing after a restore. Make {member} a public property with init, or a parameter of the record");
        if (property.CustomConverter is null) Check(type, path);
    }

    private NotSupportedException Reject(string path, string why) =>
        new($"The state of type {TypeFacts.NameOf(_state.Type)} cannot be replicated: {path} {why}.");
}
