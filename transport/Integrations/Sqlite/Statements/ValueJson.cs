using System.Globalization;
using System.Text.Json;

namespace DEngine.Sqlite;

/// <summary>
/// Writes and reads SQLite's values in commands and replies. NULL, integers and text are plain JSON. The others are <c>{"real":"1.5"}</c> and
/// <c>{"blob":"AQI="}</c>.
/// </summary>
internal static class ValueJson
{
    public static void Write(Utf8JsonWriter json, object? value)
    {
        switch (value)
        {
            case null:
                json.WriteNullValue();
                break;
            case long number:
                json.WriteNumberValue(number);
                break;
            case string text:
                json.WriteStringValue(text);
                break;
            default:
                json.WriteStartObject();
                if (value is double real) json.WriteString("real"u8, real.ToString("R", CultureInfo.InvariantCulture));
                else json.WriteBase64String("blob"u8, (byte[])value);
                json.WriteEndObject();
                break;
        }
    }

    public static object? Read(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Null => null,
        JsonValueKind.Number => value.GetInt64(),
        JsonValueKind.String => value.GetString(),
        _ when value.TryGetProperty("blob"u8, out JsonElement blob) => blob.GetBytesFromBase64(),
        _ => double.Parse(value.GetProperty("real"u8).GetString() ?? "", CultureInfo.InvariantCulture) is not double.NaN and var real ? real
            : throw new JsonException("SQLite cannot store NaN."),
    };
}
