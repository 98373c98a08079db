using System.Reflection;
using System.Text.Json.Serialization.Metadata;

namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// The part of a <see cref="ValueCopier"/> that builds a record from the copies of its members, with the calls that the serializer would make.
/// </summary>
/// <param name="json">The contract of the record.</param>
/// <param name="parts">The record's properties, in the order in which they are written.</param>
/// <param name="constructor">The constructor, or null if the serializer passes no constructor arguments.</param>
/// <param name="parameters">The number of the constructor's parameters.</param>
internal sealed class RecordCopier(JsonTypeInfo json, RecordCopier.Part[] parts, ConstructorInvoker? constructor, int parameters)
{
    /// <summary>A sentinel for a member that is omitted from the document.</summary>
    private static readonly object Unwritten = new();

    /// <summary>
    /// Returns a copier for a type, or null if the serializer does more with the type than get and set its members, or if a member cannot be copied.
    /// </summary>
    public static RecordCopier? Of(JsonTypeInfo json, Func<Type, TryCopy?> copierOf)
    {
        if (HasCustomSerialization(json)) return null;
        List<Part> parts = [];
        foreach (JsonPropertyInfo property in json.Properties.Where(static property => property is not { Get: null, Set: null, AssociatedParameter: null }))
        {
            if (HasCustomSerialization(property) || copierOf(property.PropertyType) is not { } tryCopy) return null;
            parts.Add(new Part(property, property.AssociatedParameter, tryCopy));
        }

        int parameters = parts.Count(static part => part.Parameter is not null);
        if (json.CreateObject is not null) return parameters == 0 ? new(json, [.. parts], constructor: null, parameters) : null;
        return json.ConstructorAttributeProvider is ConstructorInfo constructor && parameters > 0 && constructor.GetParameters().Length == parameters
            ? new(json, [.. parts], ConstructorInvoker.Create(constructor), parameters)
            : null;
    }

    /// <inheritdoc cref="Json.TryCopy"/>
    public bool TryCopy(object? value, int depth, out object? copy)
    {
        copy = null;
        if (value is null) return true;
        if (depth >= RoundTrip.DepthMax - 1 || value.GetType() != json.Type) return false;

        // The arguments of the constructor, and then the values for the setters.
        object?[] members = new object?[parts.Length];
        int next = parameters;
        foreach ((JsonPropertyInfo property, JsonParameterInfo? parameter, TryCopy tryCopy) in parts)
        {
            object? member = property.Get!(value);
            ref object? place = ref members[parameter?.Position ?? next++];
            if (property.ShouldSerialize?.Invoke(value, member) == false)
            {
                if (property.IsRequired) return false;
                place = parameter is null ? Unwritten : parameter.DefaultValue;
            }
            else if ((member is null && StoredMembers.RejectsNull(property)) || !tryCopy(member, depth + 1, out place))
            {
                return false;
            }
        }

        copy = constructor?.Invoke(members.AsSpan(0, parameters)) ?? json.CreateObject!();
        next = parameters;
        foreach (Part part in parts)
        {
            if (part.Parameter is null && members[next++] is var member && member != Unwritten) part.Property.Set!(copy, member);
        }

        return true;
    }

    private static bool HasCustomSerialization(JsonTypeInfo json) => json is not
    {
        PolymorphismOptions: null, PreferredPropertyObjectCreationHandling: null,
        OnSerializing: null, OnSerialized: null, OnDeserializing: null, OnDeserialized: null,
    };

    private static bool HasCustomSerialization(JsonPropertyInfo property) => property is not
    {
        Get: not null, Set: not null, CustomConverter: null, NumberHandling: null, ObjectCreationHandling: null, IsExtensionData: false,
        AssociatedParameter: null or { IsMemberInitializer: false },
    };

    internal sealed record Part(JsonPropertyInfo Property, JsonParameterInfo? Parameter, TryCopy TryCopy);
}
