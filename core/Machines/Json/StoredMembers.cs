using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace DEngine.Core.StateMachine.Json;

/// <summary>A place in which a value keeps data.</summary>
/// <param name="Name">As the application calls it.</param>
/// <param name="Owner">The type that declares it.</param>
/// <param name="ValueIn">Reads it.</param>
internal sealed record StoredMember(string Name, Type Owner, Func<object, object?> ValueIn);

/// <summary>
/// Finds the places in which a type keeps data. These are its fields. Native AOT shows a field only if the application asks for that, so there the properties
/// that JSON restores stand in for the missing ones. Any thread.
/// </summary>
internal sealed class StoredMembers
{
    private readonly ConcurrentDictionary<Type, StoredMember[]> _known = new();
    private readonly JsonSerializerOptions? _contracts;
    private readonly bool _hidesFields, _comparesGetters;

    private StoredMembers(JsonSerializerOptions? contracts, bool hidesFields, bool comparesGetters = false) =>
        (_contracts, _hidesFields, _comparesGetters) = (contracts, hidesFields, comparesGetters);

    /// <summary>Of a program on the runtime, which sees all fields.</summary>
    public static StoredMembers OfRuntime { get; } = new(null, hidesFields: false);

    /// <summary>The same without any stand-in, as releases before 0.5 compare.</summary>
    public StoredMembers FieldsOnly => field ??= _contracts is null ? this : new(null, _hidesFields);

    /// <param name="contracts">Know the application's types.</param>
    /// <param name="hidesFields">See <see cref="JsonRules.ActsNative"/>.</param>
    public static StoredMembers For(JsonSerializerOptions contracts, bool hidesFields = false) =>
        hidesFields || !RuntimeFeature.IsDynamicCodeSupported ? new(contracts, hidesFields) : OfRuntime;

    /// <summary>
    /// Returns these members together with every property that JSON writes. Where fields are hidden, that is the only way to notice that a get-only property
    /// has lost its value.
    /// </summary>
    public StoredMembers WithGetters() => _contracts is null ? this : new(_contracts, _hidesFields, comparesGetters: true);

    /// <summary>JSON writes it and reads it back. Any other property that it writes is computed.</summary>
    public static bool IsRestored(JsonPropertyInfo property) =>
        property is { Get: not null, Set: not null } or { Get: not null, AssociatedParameter: not null };

    public static bool RefusesNull(JsonPropertyInfo property) => property.Options.RespectNullableAnnotations && !(property.IsGetNullable && property.IsSetNullable);

    /// <summary>Its name in the code, which may differ from that in JSON.</summary>
    public static string NameOf(JsonPropertyInfo property) => (property.AttributeProvider as MemberInfo)?.Name ?? property.Name;

    public StoredMember[] Of(Type type) => _known.GetOrAdd(type, static (type, members) => members.Find(type), this);

    /// <summary>The instance fields that this program can see.</summary>
    public FieldInfo[] FieldsOf(Type type) => _hidesFields ? [] : TypeFacts.Of(type).Fields;

    /// <summary>The properties with a setter or a parameter whose fields this program cannot see.</summary>
    public IEnumerable<JsonPropertyInfo> WithoutField(JsonTypeInfo json) => _contracts is null ? [] : json.Properties.Where(property =>
        (IsRestored(property) || (property.Get is not null && property.AttributeProvider is PropertyInfo { CanWrite: true }))
        && !Array.Exists(FieldsOf(json.Type),
            field => TypeFacts.NameOf(field) == NameOf(property) || (field.DeclaringType == property.DeclaringType && !field.IsPublic)));

    /// <summary>Whether the type may have fields that this program cannot see.</summary>
    public bool MayHideFields(JsonTypeInfo json) =>
        WithoutField(json).Any() || (_contracts is not null && json.Properties.Count > 0 && FieldsOf(json.Type).Length == 0);

    [DynamicDependency(DynamicallyAccessedMemberTypes.PublicProperties, typeof(KeyValuePair<,>))]
    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "The dynamic dependency keeps the properties of a pair.")]
    private StoredMember[] Find(Type type)
    {
        IEnumerable<StoredMember> fields =
            FieldsOf(type).Select(static field => new StoredMember(TypeFacts.NameOf(field), field.DeclaringType!, field.GetValue));
        if (_contracts is null) return [.. fields];
        if (TypeFacts.Is(type, typeof(KeyValuePair<,>)))
            return [new("key", type, type.GetProperty("Key")!.GetValue), new("value", type, type.GetProperty("Value")!.GetValue)];
        IEnumerable<JsonPropertyInfo> properties = !_contracts.TryGetTypeInfo(type, out JsonTypeInfo? json) ? []
            : _comparesGetters ? json.Properties.Where(static property => property.Get is not null) : WithoutField(json);
        return [.. fields, .. properties.Select(static property => new StoredMember(NameOf(property), property.DeclaringType, property.Get!))];
    }
}
