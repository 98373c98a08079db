using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace DEngine.Protocol.Services;

/// <summary>The JSON on which a state machine and its callers agree.</summary>
internal static class ServiceJson
{
    public const string CheckedAtStart = "A trimmed or native application passes the options of a generated context. What is trimmed away fails the read-back.";

    /// <summary>The options of an application that gives none; a new instance.</summary>
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = CheckedAtStart)]
    public static JsonSerializerOptions ByReflection() => new() { IncludeFields = true, Converters = { new JsonStringEnumConverter(allowIntegerValues: false) } };

    /// <summary>
    /// The options of a caller. They write names as the state machine does, and read names in any case. They pass over members that they do not know, so a
    /// service can add to its replies and events before its callers are updated.
    /// </summary>
    /// <param name="given">The application's options; null: by reflection.</param>
    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = CheckedAtStart)]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = CheckedAtStart)]
    public static JsonSerializerOptions OfCaller(JsonSerializerOptions? given)
    {
        JsonSerializerOptions options = given is null ? ByReflection() : new(given);
        options.PropertyNameCaseInsensitive = true;
        options.NumberHandling |= JsonNumberHandling.AllowNamedFloatingPointLiterals;
        options.TypeInfoResolver ??= JsonSerializer.IsReflectionEnabledByDefault ? new DefaultJsonTypeInfoResolver()
            : throw new NotSupportedException("A service's messages cannot be written as JSON, because reflection is off. Pass the options of a JsonSerializerContext.");
        options.MakeReadOnly();
        return options;
    }
}
