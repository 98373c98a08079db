using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace DEngine.Core.StateMachine.Json;

/// <summary>A field or property in which a value stores data.</summary>
/// <param name="Name">The member's name in the application's code.</param>
/// <param name="Owner">The type that declares it.</param>
/// <param name="ValueIn">Returns the member's value in an instance.</param>
internal sealed record StoredMember(string Name, Type Owner, Func<object, object?> ValueIn);

/// <summary>
/// Finds the members in which a type stores data, which are normally its fields. Native AOT exposes a field only if the application requests that, so the
/// properties that JSON restores substitute for the hidden fields there. Thread-safe.
/// </summary>
internal sealed class StoredMembers
{
    private readonly ConcurrentDictionary<Type, StoredMember[]> _known = new();
    private readonly JsonSerializerOptions? _contracts;
    private readonly bool _hidesFields, _comparesGetters;

    private StoredMembers(JsonSerializerOptions? contracts, bool hidesFields, bool comparesGetters = false) =>
        (_contracts, _hidesFields, _comparesGetters) = (contracts, hidesFields, comparesGetters);

    /// <summary>The instance for an application on the regular runtime, where all fields are visible.</summary>
    public static StoredMembers OfRuntime { get; } = new(null, hidesFields: false);

    /// <summary>These members without the properties that substitute for hidden fields. This is what releases before 0.5 compare.</summary>
    public StoredMembers FieldsOnly => field ??= _contracts is null ? this : new(null, _hidesFields);

    /// <param name="contracts">The options that provide the contracts of the application's types.</param>
    /// <param name="hidesFields">See <see cref="JsonRules.SimulatesNativeAot"/>.</param>
    public static StoredMembers For(JsonSerializerOptions contracts, bool hidesFields = false) =>
        hidesFields || !RuntimeFeature.IsDynamicCodeSupported ? new(contracts, hidesFields) : OfRuntime;

    /// <summary>
    /// Returns these members together with every property that JSON writes. Where fields are hidden, that is the only way to notice that a get-only property
    /// has lost its value.
    /// </summary>
    public StoredMembers WithGetters() => _contracts is null ? this : new(_contracts, _hidesFields, comparesGetters: true);

    /// <summary>Returns whether JSON both writes a property and reads it back. Any other property that JSON writes is computed.</summary>
    public static bool IsRestored(JsonPropertyInfo property) =>
        property is { Get: not null, Set: not null } or { Get: not null, AssociatedParameter: not null };

    public static bool RejectsNull(JsonPropertyInfo property) =>
        property.Options.RespectNullableAnnotations && !(property.IsGetNullable && property.IsSetNullable);

    /// <summary>Returns a property's name in the code, which may differ from its name in JSON.</summary>
    public static string NameOf(JsonPropertyInfo property) => (property.AttributeProvider as MemberInfo)?.Name ?? property.Name;

    public StoredMember[] Of(Type type) => _known.GetOrAdd(type, static (type, members) => members.Find(type), this);

    /// <summary>Returns the instance fields that reflection can see in this application.</summary>
    public FieldInfo[] FieldsOf(Type type) => _hidesFields ? [] : TypeFacts.Of(type).Fields;

    /// <summary>Returns the properties that have a setter or a constructor parameter, but whose fields reflection cannot see in this application.</summary>
    public IEnumerable<JsonPropertyInfo> WithoutField(JsonTypeInfo json) => _contracts is null ? [] : json.Properties.Where(property =>
        (IsRestored(property) || (property.Get is not null && property.AttributeProvider is PropertyInfo { CanWrite: true }))
        && !Array.Exists(FieldsOf(json.Type),
            field => TypeFacts.NameOf(field) == NameOf(property) || (field.DeclaringType == property.DeclaringType && !field.IsPublic)));

    /// <summary>Returns whether the type may have fields that reflection cannot see in this application.</summary>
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
