using System.Collections;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace DEngine.Protocol.Services;

/// <summary>
/// Deserializes a reply, a result or an event for a caller. By itself, System.Text.Json rejects a lone surrogate, and merges keys that are equal in the
/// caller's culture. Thread-safe.
/// </summary>
internal static class ReplyJsonReader
{
    private const string OnlyReads = "These options only read.";

    private static readonly ConditionalWeakTable<JsonSerializerOptions, JsonSerializerOptions> ExactOptions = [];

    /// <param name="json">The JSON as the state machine wrote it.</param>
    /// <param name="contract">The type's contract, created with the options of <see cref="ServiceJson.CreateCallerOptions"/>.</param>
    /// <exception cref="JsonException">The JSON does not match the type.</exception>
    public static T? Read<T>(ReadOnlySpan<byte> json, JsonTypeInfo<T> contract)
    {
        if (Ascii.IsValid(json) && !json.Contains((byte)'\\')) return JsonSerializer.Deserialize(json, contract);
        try
        {
            return JsonSerializer.Deserialize(json, ExactOptions.GetValue(contract.Options, MakeExact).GetTypeInfo<T>());
        }
        catch (Exception unfit) when (unfit is JsonException or InvalidOperationException or NotSupportedException or ArgumentException)
        {
            // Fall back to the original contract, because a custom converter supports neither references between values nor its property's number handling.
            return JsonSerializer.Deserialize(json, contract);
        }
    }

    private static JsonSerializerOptions MakeExact(JsonSerializerOptions usual)
    {
        var exact = new JsonSerializerOptions(usual) { Converters = { new Strings(), new Chars(), new Sets(), new Dictionaries() } };
        exact.MakeReadOnly();
        return exact;
    }

    /// <summary>
    /// Returns null for the default comparer, which would also be used without a converter, or the ordinal comparer if the default one would merge keys.
    /// </summary>
    private static StringComparer? OrderFor(List<string> keys) => new SortedSet<string>(keys).Count == keys.Count ? null : StringComparer.Ordinal;

    private abstract class Reading<T> : JsonConverter<T>
    {
        public override T ReadAsPropertyName(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            Read(ref reader, typeToConvert, options)!;

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) => throw new NotSupportedException(OnlyReads);
    }

    private sealed class Strings : Reading<string>
    {
        public override string Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => ExactText.Read(ref reader);
    }

    private sealed class Chars : Reading<char>
    {
        public override char Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            ExactText.Read(ref reader) is [var only] ? only : throw new JsonException();
    }

    private sealed class Sets : Reading<ImmutableSortedSet<string>>
    {
        public override ImmutableSortedSet<string> Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            if (reader.TokenType != JsonTokenType.StartArray) throw new JsonException();
            var texts = options.GetTypeInfo<string>();
            List<string> items = [];
            while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
            {
                if (!ExactText.IsMark(reader)) items.Add(JsonSerializer.Deserialize(ref reader, texts)!);
            }

            return items.ToImmutableSortedSet(OrderFor(items));
        }
    }

    private sealed class Dictionaries : JsonConverterFactory
    {
        public override bool CanConvert(Type typeToConvert) => TextDictionaries.Includes(typeToConvert);

        public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options) => new DictionariesOf(typeToConvert);
    }

    private sealed class DictionariesOf(Type type) : Reading<IDictionary>
    {
        private readonly TextDictionaries _dictionaries = new(type);

        public override bool CanConvert(Type typeToConvert) => typeToConvert == type;

        public override IDictionary Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            if (reader.TokenType != JsonTokenType.StartObject) throw new JsonException();
            var keys = (JsonConverter<string>)options.GetTypeInfo<string>().Converter;
            JsonTypeInfo values = options.GetTypeInfo(type.GenericTypeArguments[1]);
            List<KeyValuePair<string, object?>> items = [];
            while (reader.Read() && reader.TokenType != JsonTokenType.EndObject)
            {
                string? key = ExactText.IsMark(reader) ? null : keys.ReadAsPropertyName(ref reader, typeof(string), options);
                reader.Read();
                if (key is not null) items.Add(new(key, JsonSerializer.Deserialize(ref reader, values)));
            }

            return _dictionaries.Append(_dictionaries.Empty(OrderFor(items.ConvertAll(static item => item.Key))), items);
        }
    }
}
