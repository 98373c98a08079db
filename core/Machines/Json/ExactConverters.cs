using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// Converters that preserve the values that System.Text.Json would change: a lone surrogate, and the sign of a decimal zero. All other values are written as
/// System.Text.Json writes them.
/// </summary>
internal static class ExactConverters
{
    public static JsonConverter[] All { get; } = [new Strings(), new Chars(), new Decimals()];

    private static bool HasLoneSurrogate(ReadOnlySpan<char> text)
    {
        while (text.IndexOfAnyInRange('\uD800', '\uDFFF') is >= 0 and var at)
        {
            if (at + 1 == text.Length || !char.IsSurrogatePair(text[at], text[at + 1])) return true;
            text = text[(at + 2)..];
        }

        return false;
    }

    private static string Escape(string text)
    {
        if (JsonScope.Current is { } scope) scope.NeedsSecondLevel = true;
        var escaped = new StringBuilder();
        foreach (char unit in text)
        {
            if (unit is >= ' ' and <= '~' and not ('"' or '\\')) escaped.Append(unit);
            else escaped.Append(CultureInfo.InvariantCulture, $"\\u{(int)unit:X4}");
        }

        return escaped.ToString();
    }

    private static void WriteText(Utf8JsonWriter writer, string text)
    {
        if (HasLoneSurrogate(text)) writer.WriteRawValue($"\"{Escape(text)}\"", skipInputValidation: true);
        else writer.WriteStringValue(text);
    }

    /// <summary>
    /// Returns an encoded text that contains the given ASCII characters without further escaping. The writer accepts a raw value but not a raw property name,
    /// so this method overwrites the bytes of an encoded text of the same length.
    /// </summary>
    public static JsonEncodedText Verbatim(string ascii)
    {
        var text = JsonEncodedText.Encode(new string('x', ascii.Length));
        Encoding.ASCII.GetBytes(ascii, MemoryMarshal.CreateSpan(ref MemoryMarshal.GetReference(text.EncodedUtf8Bytes), ascii.Length));
        return text;
    }

    private sealed class Strings : JsonConverter<string>
    {
        public override string Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => ExactText.Read(ref reader);

        public override string ReadAsPropertyName(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => ExactText.Read(ref reader);

        public override void Write(Utf8JsonWriter writer, string value, JsonSerializerOptions options) => WriteText(writer, value);

        public override void WriteAsPropertyName(Utf8JsonWriter writer, string value, JsonSerializerOptions options)
        {
            if (HasLoneSurrogate(value)) writer.WritePropertyName(Verbatim(Escape(value)));
            else JsonMetadataServices.StringConverter.WriteAsPropertyName(writer, value, options);
        }
    }

    private sealed class Chars : JsonConverter<char>
    {
        public override char Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            ExactText.Read(ref reader) is [var only] ? only : throw new JsonException();

        public override char ReadAsPropertyName(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            Read(ref reader, typeToConvert, options);

        public override void Write(Utf8JsonWriter writer, char value, JsonSerializerOptions options) => WriteText(writer, value.ToString());

        public override void WriteAsPropertyName(Utf8JsonWriter writer, char value, JsonSerializerOptions options)
        {
            if (char.IsSurrogate(value)) writer.WritePropertyName(Verbatim(Escape(value.ToString())));
            else writer.WritePropertyName([value]);
        }
    }

    /// <summary>
    /// Converts decimals. A converter does not know the <see cref="JsonNumberHandling"/> of its property, so this one writes numbers, which every setting
    /// accepts, and also reads strings.
    /// </summary>
    private sealed class Decimals : JsonConverter<decimal>
    {
        public override decimal Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.TokenType == JsonTokenType.String ? ReadAsPropertyName(ref reader, typeToConvert, options) : reader.GetDecimal();

        public override decimal ReadAsPropertyName(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            decimal.TryParse(reader.GetString(), NumberStyles.Float, CultureInfo.InvariantCulture, out decimal value) ? value : throw new JsonException();

        public override void Write(Utf8JsonWriter writer, decimal value, JsonSerializerOptions options)
        {
            if (value == 0 && decimal.IsNegative(value)) writer.WriteRawValue(Format(value));
            else writer.WriteNumberValue(value);
        }

        public override void WriteAsPropertyName(Utf8JsonWriter writer, decimal value, JsonSerializerOptions options) =>
            writer.WritePropertyName(Format(value));

        private static string Format(decimal value) => (decimal.IsNegative(value) ? "-" : "") + Math.Abs(value).ToString(CultureInfo.InvariantCulture);
    }
}
