using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace DEngine.Core.StateMachine.Json;

#pragma warning disable RS0030 // The types of the clock are only looked at here, as values of the application.

/// <summary>Builds what writing a value as JSON and reading it would give.</summary>
/// <param name="value">Of the type that this was made for.</param>
/// <param name="depth">How many objects and arrays of the document are around it.</param>
/// <param name="copy">Shares no object with the value.</param>
/// <returns>False: only JSON can tell.</returns>
internal delegate bool TryCopy(object? value, int depth, out object? copy);

/// <summary>
/// Spares the most common values the way through JSON: numbers, texts and times, and records, arrays and lists of those. It never refuses a value. What
/// it cannot vouch for is written and read back, so a replica decides the same with it and without it (U4). Any thread.
/// </summary>
/// <param name="exact">Of the values, under <see cref="JsonOptions.Exact"/>.</param>
internal sealed class ValueCopier(JsonTypeInfo exact)
{
    /// <summary>The writer has a limit far above this.</summary>
    private const int TextLengthMax = 1 << 24;

    private TryCopy Root => field ??= (WritesAllAsItIs(exact.Options) ? new Maker(exact.Options).Of(exact.Type) : null) ?? CopyNothing;

    /// <summary>True: the value would pass <see cref="RoundTrip"/>. False says nothing.</summary>
    /// <param name="value">To be checked.</param>
    /// <param name="what">Its name in warnings.</param>
    /// <param name="rules">Of the current <see cref="JsonScope"/>.</param>
    /// <param name="depth">How many objects and arrays of the document are around it.</param>
    public bool Vouches(object? value, string what, JsonRules rules, int depth = 0)
    {
        try
        {
            if (!Root(value, depth, out object? copy)) return false;

            // A number is its own copy, and most replies are one.
            return (value is IConvertible && ReferenceEquals(value, copy)) || new Comparison(what, rules).OfValues(value, copy) is null;
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            // The read-back meets it again, and knows what to say.
            return false;
        }
    }

    private static bool CopyNothing(object? value, int depth, out object? copy)
    {
        copy = null;
        return false;
    }

#pragma warning disable SYSLIB0020 // An application may still set it.
    private static bool WritesAllAsItIs(JsonSerializerOptions options) => !options.NumberHandling.HasFlag(JsonNumberHandling.WriteAsString) && options is
    {
        ReferenceHandler: null, IgnoreNullValues: false, DefaultIgnoreCondition: JsonIgnoreCondition.Never,
        PreferredObjectCreationHandling: JsonObjectCreationHandling.Replace,
    };
#pragma warning restore SYSLIB0020

    private sealed class Maker(JsonSerializerOptions options)
    {
        private readonly Dictionary<Type, TryCopy?> _known = [];

        /// <summary>Null also for a type that holds itself.</summary>
        public TryCopy? Of(Type type) => _known.TryAdd(type, null) ? _known[type] = Make(type) : _known[type];

        private static bool CopyPlain(object? value, int depth, out object? copy)
        {
            copy = value is string text ? new string(text) : value;
            return value is not (string { Length: > TextLengthMax } or DateTime { Kind: DateTimeKind.Local });
        }

        /// <summary>Each value that has a name goes through JSON once.</summary>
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
