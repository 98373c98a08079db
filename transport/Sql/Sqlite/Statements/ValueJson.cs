using System.Globalization;
using System.Runtime.InteropServices;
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

    /// <summary>Reads the value that begins at the reader's token, and leaves the reader at its last token.</summary>
    /// <exception cref="InvalidOperationException">The JSON is not a value.</exception>
    /// <exception cref="FormatException">A number or a blob is invalid.</exception>
    public static object? Read(ref Utf8JsonReader json)
    {
        if (json.TokenType == JsonTokenType.Number) return json.GetInt64();
        if (json.TokenType != JsonTokenType.StartObject) return json.GetString();
        json.Read();
        (bool isBlob, bool isReal) = (json.ValueTextEquals("blob"u8), json.ValueTextEquals("real"u8));
        json.Read();
        object value = isBlob ? json.GetBytesFromBase64() : double.Parse(isReal ? json.GetString() ?? "" : "", CultureInfo.InvariantCulture);
        if (value is double.NaN) throw new FormatException("SQLite cannot store NaN.");
        return json.Read() && json.TokenType == JsonTokenType.EndObject ? value : throw new FormatException("A value has more than one property.");
    }

    /// <inheritdoc cref="Read(ref Utf8JsonReader)" path="/exception"/>
    public static object? Read(JsonElement value)
    {
        var json = new Utf8JsonReader(JsonMarshal.GetRawUtf8Value(value));
        json.Read();
        return Read(ref json);
    }
}
