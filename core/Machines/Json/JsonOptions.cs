using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Json;

/// <summary>What a document must have in order to be read.</summary>
internal enum JsonStrictness : byte
{
    /// <summary>Any member may be missing.</summary>
    Loose,

    /// <summary>Every constructor parameter that has no default value must be present.</summary>
    Whole,

    /// <summary>
    /// Like <see cref="Whole"/>, but also rejects duplicate members, and null for a non-nullable type. It is used for messages that callers send.
    /// </summary>
    Message,
}

/// <summary>Derives the serializer options that the engine uses from an application's options.</summary>
internal static class JsonOptions
{
    private const string CheckedAtStart = ServiceJson.CheckedAtStart;

    /// <summary>Returns the application's options, made as strict as a kind of document requires.</summary>
    /// <param name="given">The application's options, or null to use reflection.</param>
    /// <param name="strictness">What a document must contain in order to be read.</param>
    public static JsonSerializerOptions For(JsonSerializerOptions? given, JsonStrictness strictness)
    {
        given ??= ServiceJson.ByReflection();
        if (strictness == JsonStrictness.Message)
            given = new(given) { RespectNullableAnnotations = true, AllowDuplicateProperties = false, Converters = { new ZonedDateConverter() } };
        return strictness == JsonStrictness.Loose ? given : Whole(given);
    }

    /// <summary>
    /// Returns the options for callers in any language. All members are written, and their names are in camel case unless the application has provided options.
    /// </summary>
    public static JsonSerializerOptions Plain(JsonSerializerOptions? given) =>
        ServiceJson.CreateCallerOptions(given ?? new(ServiceJson.ByReflection()) { PropertyNamingPolicy = JsonNamingPolicy.CamelCase }, isPlain: true);

    public static JsonSerializerOptions InAnyCase(JsonSerializerOptions given)
    {
        var options = new JsonSerializerOptions(given) { PropertyNameCaseInsensitive = true };
        options.MakeReadOnly();
        return options;
    }

    /// <summary>
    /// Returns the options with a depth limit that is two levels higher, because the serializer also counts the bracket of a batch, and a plain value, as
    /// levels. Only the reader then limits the depth of a state, and that limit does not depend on where batches end.
    /// </summary>
    public static JsonSerializerOptions ForBatches(JsonSerializerOptions exact)
    {
        var options = new JsonSerializerOptions(exact) { MaxDepth = RoundTrip.DepthMax + 2 };
        options.MakeReadOnly();
        return options;
    }

    /// <summary>
    /// Returns a copy of the options that rejects unknown members and can write every number. Replies at feature level 0.1 are written with these options.
    /// </summary>
    public static JsonSerializerOptions Strict(JsonSerializerOptions given) => Derive(given, isExact: false, []);

    /// <summary>
    /// Returns options like those of <see cref="Strict"/>, which also distinguish values that are equal but not identical, and allow collections to be
    /// streamed.
    /// </summary>
    /// <param name="given">The application's options, whose converters take precedence.</param>
    /// <param name="root">The contract of the type to be written, under the strict options.</param>
    /// <param name="isNative">See <see cref="JsonRules.SimulatesNativeAot"/>.</param>
    public static JsonSerializerOptions Exact(JsonSerializerOptions given, JsonTypeInfo root, bool isNative)
    {
        // The engine's converters would lose references between values, and the number handling of a property.
        List<JsonTypeInfo> types = given.ReferenceHandler is null ? PartsOf(root) : [];
        HashSet<Type> handled = [.. types.SelectMany(type =>
            type.Properties.Where(property => (property.NumberHandling ?? type.NumberHandling) is not null).Select(property => Unwrap(property.PropertyType)))];
        IEnumerable<JsonConverter?> collections = types.Where(type => !(handled.Contains(type.Type) && MayHoldNumbers(type)))
            .Select(type => CollectionConverters.For(type, isNative));
        return Derive(given, isExact: true, [.. ExactConverters.All, .. collections.OfType<JsonConverter>()]);

        static bool MayHoldNumbers(JsonTypeInfo type) => type.ElementType is { } item && (item.IsValueType || item == typeof(object));
    }

    /// <summary>
    /// Returns options that require the document to contain every parameter that has no default value. Otherwise a newer application would read zero from an
    /// old snapshot, but compute a different value on a node that has the log.
    /// </summary>
    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = CheckedAtStart)]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = CheckedAtStart)]
    private static JsonSerializerOptions Whole(JsonSerializerOptions given) => given.DefaultIgnoreCondition != JsonIgnoreCondition.Never ? given : new(given)
    {
        TypeInfoResolver = (given.TypeInfoResolver ?? new DefaultJsonTypeInfoResolver()).WithAddedModifier(static type =>
        {
            foreach (JsonPropertyInfo property in type.Properties)
            {
                property.IsRequired |= property is
                { ShouldSerialize: null, Get: not null, Set: not null, AssociatedParameter: { HasDefaultValue: false, IsMemberInitializer: false } };
            }
        }),
    };

    /// <summary>Returns the contracts of a type and of all the types that it can contain.</summary>
    public static List<JsonTypeInfo> PartsOf(JsonTypeInfo root)
    {
        List<JsonTypeInfo> parts = [root];
        HashSet<Type> seen = [root.Type];
        for (int i = 0; i < parts.Count; i++)
        {
            JsonTypeInfo part = parts[i];
            IEnumerable<Type?> inside =
            [
                part.ElementType, Nullable.GetUnderlyingType(part.Type), .. part.PolymorphismOptions?.DerivedTypes.Select(derived => derived.DerivedType) ?? [],
                .. part.Properties.Where(property => property is { CustomConverter: null, Get: not null }).Select(property => property.PropertyType),
            ];
            foreach (Type type in inside.OfType<Type>().Where(seen.Add))
            {
                if (root.Options.TryGetTypeInfo(type, out JsonTypeInfo? json)) parts.Add(json);
            }
        }

        return parts;
    }

    public static bool IsOfSerializer(JsonConverter converter) => converter.GetType().Assembly == typeof(JsonSerializer).Assembly;

    public static Type Unwrap(Type type) => Nullable.GetUnderlyingType(type) ?? type;

    private static bool IsIdentical(object? one, object? other) =>
        ValueComparison.IsIdentical(one, other, JsonScope.Current?.Rules.Members ?? StoredMembers.OfRuntime);

    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = CheckedAtStart)]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = CheckedAtStart)]
    private static JsonSerializerOptions Derive(JsonSerializerOptions given, bool isExact, JsonConverter[] converters)
    {
        var options = new JsonSerializerOptions(given) { UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow, MaxDepth = RoundTrip.DepthMax };
        options.TypeInfoResolver = (given.TypeInfoResolver ?? new DefaultJsonTypeInfoResolver())
            .WithAddedModifier(type => ServiceJson.LeaveOutDefaults(type, isExact ? IsIdentical : null));
        options.NumberHandling |= JsonNumberHandling.AllowNamedFloatingPointLiterals;
        foreach (JsonConverter converter in converters) options.Converters.Add(converter);
        options.MakeReadOnly();
        return options;
    }
}
