using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace DEngine.Core.StateMachine.Json;

#pragma warning disable RS0030 // These are values in a caller's message, and no clock is read.

/// <summary>Rejects a <see cref="DateTimeOffset"/> that is written without a time zone, because each node would read it in its own zone.</summary>
internal sealed class ZonedDateConverter : JsonConverter<DateTimeOffset>
{
    private static JsonConverter<DateTimeOffset> Usual => JsonMetadataServices.DateTimeOffsetConverter;

    public override DateTimeOffset Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        Checked(Usual.Read(ref reader, typeToConvert, options), reader.GetString()!);

    public override DateTimeOffset ReadAsPropertyName(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        Checked(Usual.ReadAsPropertyName(ref reader, typeToConvert, options), reader.GetString()!);

    public override void Write(Utf8JsonWriter writer, DateTimeOffset value, JsonSerializerOptions options) => Usual.Write(writer, value, options);

    public override void WriteAsPropertyName(Utf8JsonWriter writer, DateTimeOffset value, JsonSerializerOptions options) =>
        Usual.WriteAsPropertyName(writer, value, options);

    private static DateTimeOffset Checked(DateTimeOffset date, string text) => text.AsSpan("yyyy-mm-dd".Length).ContainsAny("Z+-") ? date
        : throw new JsonException($"The date {text} names no zone. Write it with a time and a zone, such as 2030-01-31T12:00:00Z.");
}
