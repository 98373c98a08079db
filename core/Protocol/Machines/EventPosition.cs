using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace DEngine;

/// <summary>
/// The place of an event among all events of its state machine. Keep its text, such as <c>12-9f3a6c01d2e47b58</c>, to go on after it later. The default value
/// is the place before the first event.
/// </summary>
/// <param name="Number">Counts the state machine's events from 1, without gaps.</param>
/// <param name="History">
/// Names the cluster's history and term in which the event happened. After a restore the same number may belong to another event, and this shows it. 0: not checked.
/// </param>
[JsonConverter(typeof(EventPositionConverter))]
public readonly record struct EventPosition(long Number, ulong History = 0)
{
    /// <summary>Reads what <see cref="ToString"/> has written, or a plain number.</summary>
    /// <exception cref="FormatException">The text is neither.</exception>
    public static EventPosition Parse(string text) => TryParse(text, out EventPosition position) ? position
        : throw new FormatException("The position of an event is a number, or a text such as 12-9f3a6c01d2e47b58 that an earlier event has given.");

    /// <summary>Reads what <see cref="ToString"/> has written, or a plain number.</summary>
    public static bool TryParse([NotNullWhen(true)] string? text, out EventPosition position)
    {
        position = default;
        ulong history = 0;
        string[] parts = text?.Split('-', 2) ?? [""];
        if (!long.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out long number)) return false;
        if (parts is [_, var name] && (name.Length != 16 || !ulong.TryParse(name, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out history))) return false;
        position = new EventPosition(number, history);
        return true;
    }

    /// <inheritdoc/>
    public override string ToString() => History == 0 ? Number.ToString(CultureInfo.InvariantCulture) : string.Create(CultureInfo.InvariantCulture, $"{Number}-{History:x16}");
}

/// <summary>Writes an <see cref="EventPosition"/> as its text. It is public so that source-generated JSON contexts can use it.</summary>
[System.ComponentModel.EditorBrowsable(System.ComponentModel.EditorBrowsableState.Never)]
public sealed class EventPositionConverter : JsonConverter<EventPosition>
{
    /// <inheritdoc/>
    public override EventPosition Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        EventPosition.TryParse(reader.GetString(), out EventPosition position) ? position : throw new JsonException();

    /// <inheritdoc/>
    public override void Write(Utf8JsonWriter writer, EventPosition value, JsonSerializerOptions options)
    {
        ArgumentNullException.ThrowIfNull(writer);
        writer.WriteStringValue(value.ToString());
    }
}
