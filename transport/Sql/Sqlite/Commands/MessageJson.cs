using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using DEngine.Core.StateMachine.Json;
using DEngine.Protocol.Services;

namespace DEngine.Sqlite;

/// <summary>Derives the JSON options for the log from the application's options.</summary>
internal static class MessageJson
{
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

    private static JsonSerializerOptions Derive(JsonSerializerOptions? given)
    {
        JsonSerializerOptions options = new(JsonOptions.For(given, JsonStrictness.Loose));

        // Overriding the application's ignore condition, as a service does, would change the bytes of stored replies.
        options.TypeInfoResolver = ServiceJson.ResolverOf(options)
            .WithAddedModifier(static type => ServiceJson.LeaveOutDefaults(type, isIdentical: null, keepsIgnoreCondition: true));
        options.NumberHandling |= JsonNumberHandling.AllowNamedFloatingPointLiterals;
        return options;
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
