using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace DEngine;

/// <summary>
/// The position of an event in its state machine's event stream. To resume reading after the event, save the position's string form, such as
/// <c>12-9f3a6c01d2e47b58</c>. The default value is the position before the first event.
/// </summary>
/// <param name="Number">The event's sequence number in its state machine. Numbers start at 1 and have no gaps.</param>
/// <param name="History">
/// Distinguishes events that have the same number, as they can after a restore from a backup. It is derived from the event's Raft term, and from an ID that
/// changes when the cluster is restored or continues without lost log entries. If 0, only the number is compared.
/// </param>
[JsonConverter(typeof(EventPositionConverter))]
public readonly record struct EventPosition(long Number, ulong History = 0)
{
    /// <summary>Parses an event position from the output of <see cref="ToString"/>, or from a plain event number.</summary>
    /// <exception cref="FormatException">The text is in neither format.</exception>
    public static EventPosition Parse(string text) => TryParse(text, out EventPosition position) ? position
        : throw new FormatException("The position of an event is a number, or a text such as 12-9f3a6c01d2e47b58 that an earlier event has given.");

    /// <summary>Tries to parse an event position from the output of <see cref="ToString"/>, or from a plain event number.</summary>
    /// <returns>True if the text was parsed; otherwise, false.</returns>
    public static bool TryParse([NotNullWhen(true)] string? text, out EventPosition position)
    {
        position = default;
        ulong history = 0;
        string[] parts = text?.Split('-', 2) ?? [""];
        if (!long.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out long number)) return false;
        if (parts is [_, var name] && (name.Length != 16 || !ulong.TryParse(name, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out history)))
            return false;
        position = new EventPosition(number, history);
        return true;
    }

    /// <summary>Returns the position as a string that <see cref="Parse"/> accepts, such as <c>12-9f3a6c01d2e47b58</c>.</summary>
    public override string ToString() =>
        History == 0 ? Number.ToString(CultureInfo.InvariantCulture) : string.Create(CultureInfo.InvariantCulture, $"{Number}-{History:x16}");
}

/// <summary>Writes an <see cref="EventPosition"/> as its text. It is public so that source-generated JSON contexts can use it.</summary>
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
