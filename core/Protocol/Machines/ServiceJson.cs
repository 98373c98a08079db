using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace DEngine.Protocol.Services;

/// <summary>The JSON on which a state machine and its callers agree.</summary>
internal static class ServiceJson
{
    public const string CheckedAtStart = "A trimmed or native application passes the options of a generated context. What is trimmed away fails the read-back.";

    /// <summary>How many objects and arrays of a state or a message may lie inside each other.</summary>
    public const int DepthMax = 256;

    /// <summary>The options of an application that gives none; a new instance.</summary>
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = CheckedAtStart)]
    public static JsonSerializerOptions ByReflection() => new() { IncludeFields = true, Converters = { new JsonStringEnumConverter(allowIntegerValues: false) } };

    /// <summary>
    /// The options of a caller. They write names as the state machine does, and read names in any case. They pass over members that they do not know, so a
    /// service can add to its replies and events before its callers are updated.
    /// </summary>
    /// <param name="given">The application's options; null: by reflection.</param>
    /// <param name="isPlain">All members are written, and nothing is checked. Otherwise messages are written for the log.</param>
    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = CheckedAtStart)]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = CheckedAtStart)]
    public static JsonSerializerOptions OfCaller(JsonSerializerOptions? given, bool isPlain = false)
    {
        JsonSerializerOptions options = given is null ? ByReflection() : new(given);
        options.PropertyNameCaseInsensitive = true;
        options.MaxDepth = Math.Max(options.MaxDepth, DepthMax);
        options.NumberHandling |= JsonNumberHandling.AllowNamedFloatingPointLiterals;
        options.TypeInfoResolver ??= JsonSerializer.IsReflectionEnabledByDefault ? new DefaultJsonTypeInfoResolver()
            : throw new NotSupportedException("A service's messages cannot be written as JSON, because reflection is off. Pass the options of a JsonSerializerContext.");
        if (!isPlain) options.TypeInfoResolver = options.TypeInfoResolver.WithAddedModifier(static type => LeaveOutDefaults(type, isIdentical: null)).WithAddedModifier(RefuseDerived);
        options.MakeReadOnly();
        return options;
    }

    /// <summary>An optional parameter is written only when it is used, so a version that adds one can run beside the version before.</summary>
    /// <param name="type">Is changed.</param>
    /// <param name="isIdentical">Tells apart values that are equal, such as 0 and 0.00; null: equal ones are the same.</param>
    [UnconditionalSuppressMessage("Trimming", "IL2072", Justification = "The type is a struct, and no constructor is called.")]
    public static void LeaveOutDefaults(JsonTypeInfo type, Func<object?, object?, bool>? isIdentical)
    {
        foreach (JsonPropertyInfo property in type.Properties)
        {
            bool isStruct = property.PropertyType is { IsValueType: true, IsByRefLike: false } && Nullable.GetUnderlyingType(property.PropertyType) is null;
            object? zero = isStruct ? RuntimeHelpers.GetUninitializedObject(property.PropertyType) : null;
            if (property.ShouldSerialize is not { } own)
            {
                property.ShouldSerialize = (_, value) =>
                    property.IsRequired || property.AssociatedParameter is not { HasDefaultValue: true } optional || !IsDefault(value, optional.DefaultValue ?? zero);
            }
            else if (isIdentical is not null && isStruct && property.Get is not null)
            {
                // JsonIgnoreCondition.WhenWritingDefault takes 0.00 for 0.
                property.ShouldSerialize = (owner, value) => own(owner, value) || (Equals(value, zero) && !IsDefault(value, zero));
            }
        }

        bool IsDefault(object? value, object? usual) => Equals(value, usual) && (isIdentical is null || isIdentical(value, usual));
    }

    /// <summary>The serializer would write a derived object as its base type, and drop its other members without an error.</summary>
    private static void RefuseDerived(JsonTypeInfo type)
    {
        if (type is not { Kind: JsonTypeInfoKind.Object, PolymorphismOptions: null, Type.IsSealed: false }) return;
        Action<object>? own = type.OnSerializing;
        type.OnSerializing = value =>
        {
            if (value.GetType() != type.Type)
                throw new NotSupportedException($"A {value.GetType().Name} would arrive as a {type.Type.Name}. Put [JsonDerivedType(typeof({value.GetType().Name}), \"a-name\")] on {type.Type.Name}.");
            own?.Invoke(value);
        };
    }
}
