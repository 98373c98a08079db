using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace DEngine.Core.StateMachine.Json;

#pragma warning disable RS0030 // Date and time types are only inspected here, as application values. No clock is read.

/// <summary>Builds the value that writing a value as JSON and reading it back would produce.</summary>
/// <param name="value">A value of the type that this delegate was created for.</param>
/// <param name="depth">The number of objects and arrays that enclose the value in the document.</param>
/// <param name="copy">The copy, which shares no object with the value.</param>
/// <returns>False if the result can be determined only by a real JSON round trip.</returns>
internal delegate bool TryCopy(object? value, int depth, out object? copy);

/// <summary>
/// Avoids the JSON round trip for the most common values: numbers, strings and times, and records, arrays and lists of those. It never rejects a value. A value
/// that it cannot verify is written and read back, so a replica decides the same way with or without this class (U4). Thread-safe.
/// </summary>
/// <param name="exact">The contract of the values, under <see cref="JsonOptions.Exact"/>.</param>
internal sealed class ValueCopier(JsonTypeInfo exact)
{
    /// <summary>The maximum length of a string that is copied. The JSON writer's own limit is far higher.</summary>
    private const int TextLengthMax = 1 << 24;

    private TryCopy Root => field ??= (WritesValuesUnchanged(exact.Options) ? new Maker(exact.Options).Of(exact.Type) : null) ?? CopyNothing;

    /// <summary>Returns true if the value is certain to pass <see cref="RoundTrip"/>. False means only that this could not be determined.</summary>
    /// <param name="value">The value to check.</param>
    /// <param name="what">The name to use for the value in warnings.</param>
    /// <param name="rules">The rules of the current <see cref="JsonScope"/>.</param>
    /// <param name="depth">The number of objects and arrays that enclose the value in the document.</param>
    public bool TryVerify(object? value, string what, JsonRules rules, int depth = 0)
    {
        try
        {
            if (!Root(value, depth, out object? copy)) return false;

            // A number is its own copy, and most replies are one.
            return (value is IConvertible && ReferenceEquals(value, copy)) || new ValueComparison(what, rules).OfValues(value, copy) is null;
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            // The real round trip will hit the same exception, and report it properly.
            return false;
        }
    }

    private static bool CopyNothing(object? value, int depth, out object? copy)
    {
        copy = null;
        return false;
    }

#pragma warning disable SYSLIB0020 // An application may still set the obsolete option.
    private static bool WritesValuesUnchanged(JsonSerializerOptions options) => !options.NumberHandling.HasFlag(JsonNumberHandling.WriteAsString) && options is
    {
        ReferenceHandler: null, IgnoreNullValues: false, DefaultIgnoreCondition: JsonIgnoreCondition.Never,
        PreferredObjectCreationHandling: JsonObjectCreationHandling.Replace,
    };
#pragma warning restore SYSLIB0020

    private sealed class Maker(JsonSerializerOptions options)
    {
        private readonly Dictionary<Type, TryCopy?> _known = [];

        /// <summary>Returns the copier for a type, or null if the type cannot be copied. A recursive type cannot.</summary>
        public TryCopy? Of(Type type) => _known.TryAdd(type, null) ? _known[type] = Make(type) : _known[type];

        private static bool CopyPlain(object? value, int depth, out object? copy)
        {
            copy = value is string text ? new string(text) : value;
            return value is not (string { Length: > TextLengthMax } or DateTime { Kind: DateTimeKind.Local });
        }

        /// <summary>Returns a copier for an enum. Each named value is round-tripped through JSON once, and the result is cached.</summary>
        private static TryCopy OfEnum(JsonTypeInfo json)
        {
            ConcurrentDictionary<object, object?> read = new();
            return (value, _, out copy) =>
            {
                copy = null;
                if (value is null || read.TryGetValue(value, out copy)) return true;
                if (!Enum.IsDefined(json.Type, value)) return false;
                copy = read[value] = JsonSerializer.Deserialize(JsonSerializer.SerializeToUtf8Bytes(value, json), json);
                return true;
            };
        }

        private static TryCopy OfItems(ICollectionConverter converter, TryCopy item) => (value, depth, out copy) =>
        {
            copy = null;
            return value is null || (depth < RoundTrip.DepthMax - 1 && (copy = converter.Copy(value, item, depth + 1)) is not null);
        };

        private TryCopy? Make(Type type)
        {
            if (!options.TryGetTypeInfo(type, out JsonTypeInfo? json) || json.NumberHandling is not null) return null;
            if (json.Converter is ICollectionConverter collection)
            {
                bool isSequence = TypeFacts.Is(type, typeof(ImmutableArray<>)) || TypeFacts.Is(type, typeof(ImmutableList<>));
                return isSequence && Of(collection.ValueType) is { } item ? OfItems(collection, item) : null;
            }

            if (json.Converter is ZonedDateConverter || ExactConverters.All.Contains(json.Converter)) return CopyPlain;
            if (!JsonOptions.IsOfSerializer(json.Converter)) return null;
            if (type.IsEnum) return OfEnum(json);

            // The application may have chosen one of the serializer's converters that is not exact.
            if (options.Converters.Any(converter => converter.CanConvert(type))) return null;
            if (Nullable.GetUnderlyingType(type) is { } inner) return Of(inner);
            if (json.Kind == JsonTypeInfoKind.Object) return RecordCopier.Of(json, Of) is { } record ? record.TryCopy : null;
            return TypeFacts.IsAlwaysSaved(type) || type == typeof(DateTime) ? CopyPlain : null;
        }
    }
}
