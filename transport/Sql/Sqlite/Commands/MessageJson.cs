using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using DEngine.Core.StateMachine.Json;

namespace DEngine.Sqlite;

/// <summary>Derives the JSON options for the log from the application's options.</summary>
internal static class MessageJson
{
    private const string OnlyWithReflection = "Reflection is used only where it is enabled. Other applications pass the options of a generated context.";

    /// <summary>Unknown members are rejected, so that older code never runs a command without a part of it.</summary>
    public static JsonSerializerOptions ForCommands(JsonSerializerOptions? given)
    {
        JsonSerializerOptions options = Derive(given);
        options.UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow;
        options.RespectNullableAnnotations = true;
        options.RespectRequiredConstructorParameters = options.DefaultIgnoreCondition == JsonIgnoreCondition.Never;
        options.MakeReadOnly();
        return options;
    }

    public static JsonSerializerOptions ForReplies(JsonSerializerOptions? given)
    {
        JsonSerializerOptions options = Derive(given);
        options.TypeInfoResolver = options.TypeInfoResolver!.WithAddedModifier(RejectSkippedFields);
        options.MakeReadOnly();
        return options;
    }

    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = OnlyWithReflection)]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = OnlyWithReflection)]
    private static JsonSerializerOptions Derive(JsonSerializerOptions? given)
    {
        JsonSerializerOptions options = new(JsonOptions.For(given, JsonStrictness.Loose));
        IJsonTypeInfoResolver resolver = options.TypeInfoResolver ?? (JsonSerializer.IsReflectionEnabledByDefault ? new DefaultJsonTypeInfoResolver()
            : throw new NotSupportedException(
                "Commands cannot be written as JSON, because reflection is disabled. Pass the options of a JsonSerializerContext."));
        options.TypeInfoResolver = resolver.WithAddedModifier(OmitDefaults);
        options.NumberHandling |= JsonNumberHandling.AllowNamedFloatingPointLiterals;
        return options;
    }

    /// <summary>
    /// Omits an optional parameter that has its default value, so that a version that adds one writes the same JSON as the version before it. The rule
    /// for services would override the application's <see cref="JsonSerializerOptions.DefaultIgnoreCondition"/>, and so change the bytes of stored replies.
    /// </summary>
    [UnconditionalSuppressMessage("Trimming", "IL2072", Justification = "The type is a struct, and no constructor is called.")]
    private static void OmitDefaults(JsonTypeInfo type)
    {
        foreach (JsonPropertyInfo property in type.Properties)
        {
            if (property is not { ShouldSerialize: null, IsRequired: false, AssociatedParameter: { HasDefaultValue: true } parameter }) continue;
            object? omitted = parameter.DefaultValue;
            if (omitted is null && property.PropertyType.IsValueType && Nullable.GetUnderlyingType(property.PropertyType) is null)
                omitted = RuntimeHelpers.GetUninitializedObject(property.PropertyType);
            property.ShouldSerialize = (_, value) => !Equals(value, omitted);
        }
    }

    /// <summary>
    /// Rejects a type of reply, such as a tuple, whose public fields would silently arrive with their default values. Below feature level 0.8, nothing else
    /// would notice that.
    /// </summary>
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "If the fields have been trimmed, only this check is skipped.")]
    private static void RejectSkippedFields(JsonTypeInfo type)
    {
        if (type.Kind != JsonTypeInfoKind.Object || type.Options.IncludeFields) return;
        if (Array.Find(type.Type.GetFields(BindingFlags.Public | BindingFlags.Instance), IsSkipped) is { } skipped)
            throw new NotSupportedException(
                $"The field {skipped.Name} of {type.Type} would not be serialized. Use a property, or set IncludeFields in the JSON options.");

        static bool IsSkipped(FieldInfo field) => !field.IsDefined(typeof(JsonIncludeAttribute)) && !field.IsDefined(typeof(JsonIgnoreAttribute));
    }
}
