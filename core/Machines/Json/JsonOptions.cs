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

    /// <summary>Every parameter that has no default value.</summary>
    Whole,

    /// <summary>The same, with no member twice and no null where the type allows none. It is for what callers send.</summary>
    Message,
}

/// <summary>What the engine makes of an application's options.</summary>
internal static class JsonOptions
{
    private const string CheckedAtStart = ServiceJson.CheckedAtStart;

    /// <summary>The application's options, made as strict as a kind of document needs.</summary>
    /// <param name="given">Null: by reflection.</param>
    /// <param name="strictness">What a document must have.</param>
    public static JsonSerializerOptions For(JsonSerializerOptions? given, JsonStrictness strictness)
    {
        given ??= ServiceJson.ByReflection();
        if (strictness == JsonStrictness.Message)
            given = new(given) { RespectNullableAnnotations = true, AllowDuplicateProperties = false, Converters = { new ZonedDateConverter() } };
        return strictness == JsonStrictness.Loose ? given : Whole(given);
    }

    /// <summary>For callers in any language: all members are written, and in camel case unless the application has given options.</summary>
    public static JsonSerializerOptions Plain(JsonSerializerOptions? given) =>
        ServiceJson.OfCaller(given ?? new(ServiceJson.ByReflection()) { PropertyNamingPolicy = JsonNamingPolicy.CamelCase }, isPlain: true);

    public static JsonSerializerOptions InAnyCase(JsonSerializerOptions given)
    {
        var options = new JsonSerializerOptions(given) { PropertyNameCaseInsensitive = true };
        options.MakeReadOnly();
        return options;
    }

    /// <summary>
    /// The serializer also counts the bracket of a batch, and a plain value, as levels. With room for these two, the reader alone bounds the depth of a state,
    /// and that bound does not depend on where batches end.
    /// </summary>
    public static JsonSerializerOptions ForBatches(JsonSerializerOptions exact)
    {
        var options = new JsonSerializerOptions(exact) { MaxDepth = RoundTrip.DepthMax + 2 };
        options.MakeReadOnly();
        return options;
    }

    public static JsonTypeInfo<T> InfoOf<T>(this JsonSerializerOptions options) => (JsonTypeInfo<T>)options.GetTypeInfo(typeof(T));

    /// <summary>The same options, but nothing that was written is ignored, and every number can be written. Feature level 0.1 writes its replies so.</summary>
    public static JsonSerializerOptions Strict(JsonSerializerOptions given) => Derive(given, isExact: false, []);

    /// <summary>Like <see cref="Strict"/>, but values that are equal and not the same stay apart, and collections can be streamed.</summary>
    /// <param name="given">Its converters take precedence.</param>
    /// <param name="root">What is to be written, under the strict options.</param>
    /// <param name="isNative">See <see cref="JsonRules.ActsNative"/>.</param>
    public static JsonSerializerOptions Exact(JsonSerializerOptions given, JsonTypeInfo root, bool isNative)
    {
        // A converter of ours would lose references between values, and the number handling of a property.
        List<JsonTypeInfo> types = given.ReferenceHandler is null ? PartsOf(root) : [];
        HashSet<Type> handled = [.. types.SelectMany(type =>
            type.Properties.Where(property => (property.NumberHandling ?? type.NumberHandling) is not null).Select(property => Unwrap(property.PropertyType)))];
        IEnumerable<JsonConverter?> collections = types.Where(type => !(handled.Contains(type.Type) && MayHoldNumbers(type)))
            .Select(type => CollectionConverters.For(type, isNative));
        return Derive(given, isExact: true, [.. ExactConverters.All, .. collections.OfType<JsonConverter>()]);

        static bool MayHoldNumbers(JsonTypeInfo type) => type.ElementType is { } item && (item.IsValueType || item == typeof(object));
    }

    /// <summary>
    /// The same options, but a parameter without a default value must be in the document. A newer program would else read zero from an old snapshot, and come to
    /// another value on a node that has the log.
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

    /// <summary>A type and all that can be inside it.</summary>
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
        Comparison.IsIdentical(one, other, JsonScope.Current?.Rules.Members ?? StoredMembers.OfRuntime);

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
