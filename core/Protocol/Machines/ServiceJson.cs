using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace DEngine.Protocol.Services;

/// <summary>The JSON serializer settings that a state machine and its callers share.</summary>
internal static class ServiceJson
{
    public const string CheckedAtStart = "A trimmed or Native AOT application passes a generated context's options. Trimmed members fail the round-trip check.";

    /// <summary>The maximum nesting depth of objects and arrays in a state or a message.</summary>
    public const int DepthMax = 256;

    /// <summary>Creates the default options, for an application that provides none.</summary>
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = CheckedAtStart)]
    public static JsonSerializerOptions ByReflection() =>
        new() { IncludeFields = true, Converters = { new JsonStringEnumConverter(allowIntegerValues: false) } };

    /// <summary>
    /// Creates the options for a caller. They write names as the state machine does, and read names case-insensitively. They ignore unknown members, so a
    /// service can add to its replies and events before its callers are updated.
    /// </summary>
    /// <param name="given">The application's options, or null to use reflection.</param>
    /// <param name="isPlain">True to write all members without any checks, or false to write messages in the form for the log.</param>
    public static JsonSerializerOptions CreateCallerOptions(JsonSerializerOptions? given, bool isPlain = false)
    {
        JsonSerializerOptions options = given is null ? ByReflection() : new(given);
        options.PropertyNameCaseInsensitive = true;
        options.MaxDepth = Math.Max(options.MaxDepth, DepthMax);
        options.NumberHandling |= JsonNumberHandling.AllowNamedFloatingPointLiterals;
        options.TypeInfoResolver = ResolverOf(options);
        if (!isPlain) options.TypeInfoResolver = options.TypeInfoResolver.WithAddedModifier(static type => LeaveOutDefaults(type, isIdentical: null))
            .WithAddedModifier(RejectDerived);
        options.MakeReadOnly();
        return options;
    }

    /// <summary>Returns the resolver of the application's options, or one that uses reflection if they have none.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = CheckedAtStart)]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = CheckedAtStart)]
    public static IJsonTypeInfoResolver ResolverOf(JsonSerializerOptions options) =>
        options.TypeInfoResolver ?? (JsonSerializer.IsReflectionEnabledByDefault ? new DefaultJsonTypeInfoResolver()
            : throw new NotSupportedException("Messages cannot be written as JSON, because reflection is off. Pass the options of a JsonSerializerContext."));

    /// <summary>Omits optional parameters that have their default value, so that a version which adds one can run alongside the previous version.</summary>
    /// <param name="type">The contract to modify.</param>
    /// <param name="isIdentical">Distinguishes values that are equal but not identical, such as 0 and 0.00. If null, equal values count as identical.</param>
    /// <param name="keepsIgnoreCondition">Whether <see cref="JsonSerializerOptions.DefaultIgnoreCondition"/> still applies to the other members.</param>
    [UnconditionalSuppressMessage("Trimming", "IL2072", Justification = "The type is a struct, and no constructor is called.")]
    public static void LeaveOutDefaults(JsonTypeInfo type, Func<object?, object?, bool>? isIdentical, bool keepsIgnoreCondition = false)
    {
        foreach (JsonPropertyInfo property in type.Properties)
        {
            if (keepsIgnoreCondition && property is not { IsRequired: false, AssociatedParameter.HasDefaultValue: true }) continue;
            bool isStruct = property.PropertyType is { IsValueType: true, IsByRefLike: false } && Nullable.GetUnderlyingType(property.PropertyType) is null;
            object? zero = isStruct ? RuntimeHelpers.GetUninitializedObject(property.PropertyType) : null;
            if (property.ShouldSerialize is not { } own)
            {
                property.ShouldSerialize = (_, value) =>
                    property.IsRequired || property.AssociatedParameter is not { HasDefaultValue: true } optional
                        || !IsDefault(value, optional.DefaultValue ?? zero);
            }
            else if (isIdentical is not null && isStruct && property.Get is not null)
            {
                // JsonIgnoreCondition.WhenWritingDefault treats 0.00 as 0.
                property.ShouldSerialize = (owner, value) => own(owner, value) || (Equals(value, zero) && !IsDefault(value, zero));
            }
        }

        bool IsDefault(object? value, object? usual) => Equals(value, usual) && (isIdentical is null || isIdentical(value, usual));
    }

    /// <summary>
    /// Makes serialization throw if an object's type is derived from its declared type. The serializer would otherwise write it as the base type, and silently
    /// drop its other members.
    /// </summary>
    private static void RejectDerived(JsonTypeInfo type)
    {
        if (type is not { Kind: JsonTypeInfoKind.Object, PolymorphismOptions: null, Type.IsSealed: false }) return;
        Action<object>? own = type.OnSerializing;
        type.OnSerializing = value =>
        {
            if (value.GetType() != type.Type)
                throw new NotSupportedException($"A {value.GetType().Name} would arrive as a {type.Type.Name}. "
                    + $"Put [JsonDerivedType(typeof({value.GetType().Name}), \"a-name\")] on {type.Type.Name}.");
            own?.Invoke(value);
        };
    }
}
