using System.Text.Json;

namespace DEngine.Server.Page;

/// <summary>
/// Copies the report of a state machine without the contents of the application's messages. It works on the finished JSON, because some of a report's
/// lists come from the leader in that form.
/// </summary>
internal static class ValueFilter
{
    /// <summary>The fields that hold a message, without the suffixes that <see cref="Http.ExcerptJson"/> adds.</summary>
    private static readonly string[] ValueFields = ["command", "reply", "request", "answer"];

    public static void Copy(Utf8JsonWriter json, JsonElement source)
    {
        switch (source.ValueKind)
        {
            case JsonValueKind.Object:
                json.WriteStartObject();
                foreach (JsonProperty field in source.EnumerateObject().Where(static field => !ValueFields.Contains(field.Name.Split('_')[0])))
                {
                    json.WritePropertyName(field.Name);
                    Copy(json, field.Value);
                }

                json.WriteEndObject();
                break;
            case JsonValueKind.Array:
                json.WriteStartArray();
                foreach (JsonElement item in source.EnumerateArray()) Copy(json, item);
                json.WriteEndArray();
                break;
            default:
                source.WriteTo(json);
                break;
        }
    }
}
