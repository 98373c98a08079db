using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace DEngine.Core.StateMachine.Json;

/// <summary>Refuses, at the start, types of state that would silently lose data much later: at the first restore from a snapshot (U4).</summary>
internal sealed class StateShape
{
    private readonly JsonTypeInfo _state;
    private readonly HashSet<Type> _seen = [];

    private StateShape(JsonTypeInfo state) => _state = state;

    /// <exception cref="InvalidDataException">It does not fit the type.</exception>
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
        new($"{what} cannot be read as {TypeFacts.NameOf(type)}. Nothing is lost: run a version of the application that can read it. {unfit.Message}{where}", unfit);

    /// <exception cref="NotSupportedException">A part of the state is mutable, or does not survive JSON.</exception>
    public static void Check(JsonTypeInfo state) => new StateShape(state).Check(state.Type, "state");

    private void Check(Type type, string path)
    {
        type = JsonOptions.Unwrap(type);
        if (!_seen.Add(type)) return;
        JsonTypeInfo json = _state.Options.GetTypeInfo(type);
        string name = TypeFacts.NameOf(type);
        if (type == typeof(object)) throw Refuse(path, "has the type object, which JSON does not give back. Name its type");
        if (TypeFacts.IsHashTable(type) && json.Kind != JsonTypeInfoKind.None)
        {
            throw Refuse(path, $"has no fixed order: {name} follows hash codes, which may differ in each process, so Apply would go through it differently on each "
                + "node. Use ImmutableSortedDictionary or ImmutableSortedSet, with StringComparer.Ordinal for strings");
        }

        if (type.IsArray || json.Kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary)
        {
            if (!CollectionConverters.Knows(type))
            {
                throw Refuse(path, $"may change in place, or has no fixed order: its type is {name}. "
                    + "Use ImmutableList, ImmutableArray, ImmutableQueue, ImmutableSortedDictionary or ImmutableSortedSet");
            }

            if (json.KeyType is { } key && _state.Options.GetTypeInfo(key).Kind != JsonTypeInfoKind.None)
                throw Refuse(path, $"has keys that JSON cannot write: their type is {TypeFacts.NameOf(key)}. Use strings, numbers, enums or Guids");
            Check(json.ElementType!, $"{path}[]");
        }

        if (json.Kind != JsonTypeInfoKind.Object) return;
        if (type.IsAbstract && json.PolymorphismOptions is null)
            throw Refuse(path, $"is abstract. Name the types that derive from {name} with [JsonDerivedType] on it");
        foreach (JsonDerivedType derived in json.PolymorphismOptions?.DerivedTypes ?? []) Check(derived.DerivedType, path);
        foreach (FieldInfo field in type.IsAbstract ? [] : TypeFacts.Of(type).Fields) Check(field, json, path);
    }

    private void Check(FieldInfo field, JsonTypeInfo owner, string path)
    {
        string name = TypeFacts.NameOf(field), member = $"{TypeFacts.NameOf(owner.Type)}.{name}";
        path = $"{path}.{name}";
        if (!field.IsInitOnly && !owner.Type.IsValueType) throw Refuse(path, $"may change in place. Make {member} init-only");
        JsonPropertyInfo? property = owner.Properties.FirstOrDefault(property => (property.AttributeProvider as MemberInfo)?.Name == name);
        if (property is not ({ Get: not null, Set: not null } or { Get: not null, AssociatedParameter: not null }))
            throw Refuse(path, $"would be missing after a restore. Make {member} a public property with init, or a parameter of the record");
        if (property.CustomConverter is null) Check(field.FieldType, path);
    }

    private NotSupportedException Refuse(string path, string why) => new($"The state of type {TypeFacts.NameOf(_state.Type)} cannot be replicated: {path} {why}.");
}
