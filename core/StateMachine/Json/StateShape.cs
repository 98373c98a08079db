using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace DEngine.Core.StateMachine.Json;

/// <summary>Refuses, at the start, types of state that would silently lose data much later: at the first restore from a snapshot (U4).</summary>
internal static class StateShape
{
    /// <summary>Hash tables are left out, because their order differs between processes; a stack, because JSON turns it over.</summary>
    private static readonly Type[] Collections =
        [typeof(ImmutableArray<>), typeof(ImmutableList<>), typeof(ImmutableQueue<>), typeof(ImmutableSortedDictionary<,>), typeof(ImmutableSortedSet<>)];

    private static readonly Lazy<JsonSerializerOptions> ByReflection =
        new(() => Strict(new JsonSerializerOptions { IncludeFields = true, Converters = { new JsonStringEnumConverter(allowIntegerValues: false) } }));

    /// <summary>The same options, but nothing that was written is ignored, and every number can be written.</summary>
    public static JsonSerializerOptions Strict(JsonSerializerOptions? given)
    {
        if (given is null) return ByReflection.Value;
        var options = new JsonSerializerOptions(given) { UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow, MaxDepth = RoundTrip.DepthMax };
        options.TypeInfoResolver = (given.TypeInfoResolver ?? new DefaultJsonTypeInfoResolver()).WithAddedModifier(LeaveOutDefaults);
        options.NumberHandling |= JsonNumberHandling.AllowNamedFloatingPointLiterals;
        options.MakeReadOnly();
        return options;
    }

    /// <exception cref="InvalidDataException">It does not fit the type.</exception>
    public static T Read<T>(ReadOnlySpan<byte> document, JsonTypeInfo<T> json, string what)
    {
        try
        {
            return JsonSerializer.Deserialize(document, json)!;
        }
        catch (Exception unfit) when (unfit is not OutOfMemoryException)
        {
            throw new InvalidDataException(
                $"{what} cannot be read as {typeof(T).Name}. Nothing is lost: run a version of the application that can read it. {unfit.Message}", unfit);
        }
    }

    /// <exception cref="NotSupportedException">A part of the state is mutable, or does not survive JSON.</exception>
    public static void Check(JsonTypeInfo state) => Check(state.Type, "state", state.Options, []);

    /// <summary>An optional parameter is written only when it is used, so a version that adds one can run beside the version before.</summary>
    private static void LeaveOutDefaults(JsonTypeInfo type)
    {
        foreach (JsonPropertyInfo property in type.Properties.Where(property => property.ShouldSerialize is null))
        {
            bool isStruct = property.PropertyType.IsValueType && Nullable.GetUnderlyingType(property.PropertyType) is null;
            object? zero = isStruct ? RuntimeHelpers.GetUninitializedObject(property.PropertyType) : null;
            property.ShouldSerialize = (_, value) =>
                property.IsRequired || property.AssociatedParameter is not { HasDefaultValue: true } optional || !Equals(value, optional.DefaultValue ?? zero);
        }
    }

    private static void Check(Type type, string path, JsonSerializerOptions options, HashSet<Type> seen)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (!seen.Add(type)) return;
        JsonTypeInfo json = options.GetTypeInfo(type);
        if (type == typeof(object)) throw Refuse(path, "has the type object, which JSON does not give back. Name its type");
        if (type.IsArray || json.Kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary)
        {
            if (!type.IsGenericType || !Collections.Contains(type.GetGenericTypeDefinition()))
                throw Refuse(path, "may change in place, or has no fixed order. Use ImmutableList, ImmutableArray, ImmutableQueue, ImmutableSortedDictionary or ImmutableSortedSet");
            if (json.KeyType is { } key && options.GetTypeInfo(key).Kind != JsonTypeInfoKind.None)
                throw Refuse(path, "has keys that JSON cannot write. Use strings, numbers, enums or Guids");
            Check(json.ElementType!, $"{path}[]", options, seen);
        }

        if (json.Kind != JsonTypeInfoKind.Object) return;
        if (type.IsAbstract && json.PolymorphismOptions is null) throw Refuse(path, "is abstract. Name its derived types with [JsonDerivedType]");
        foreach (JsonDerivedType derived in json.PolymorphismOptions?.DerivedTypes ?? []) Check(derived.DerivedType, path, options, seen);
        foreach (FieldInfo field in type.IsAbstract ? [] : RoundTrip.FieldsOf(type)) Check(field, json, path, seen);
    }

    private static void Check(FieldInfo field, JsonTypeInfo owner, string path, HashSet<Type> seen)
    {
        string name = RoundTrip.NameOf(field);
        path = $"{path}.{name}";
        if (!field.IsInitOnly && !owner.Type.IsValueType) throw Refuse(path, "may change in place. Make it init-only");
        JsonPropertyInfo? property = owner.Properties.FirstOrDefault(property => (property.AttributeProvider as MemberInfo)?.Name == name);
        if (property is not ({ Get: not null, Set: not null } or { Get: not null, AssociatedParameter: not null }))
            throw Refuse(path, "would be missing after a restore. Make it a public property with init, or a parameter of the record");
        if (property.CustomConverter is null) Check(field.FieldType, path, owner.Options, seen);
    }

    private static NotSupportedException Refuse(string path, string why) => new($"This state cannot be replicated: {path} {why}.");
}
