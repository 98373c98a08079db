using System.Collections;
using System.Globalization;
using System.Text.Json;
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace DEngine.Etcd.Gateway;

/// <summary>
/// Writes a response as etcd's gateway does: with the original field names, 64-bit numbers as strings, no zero values, and no spaces, because scripts match on
/// the text.
/// </summary>
internal static class ProtoJsonWriter
{
    /// <param name="json">A writer that is positioned inside the message's object.</param>
    /// <param name="message">The message to write.</param>
    /// <param name="tryWrite">Called for each field, including those of nested messages. It returns true if it has written the field itself.</param>
    public static void WriteFields(Utf8JsonWriter json, IMessage message, Func<IMessage, FieldDescriptor, bool>? tryWrite = null)
    {
        foreach (FieldDescriptor field in message.Descriptor.Fields.InFieldNumberOrder())
        {
            if (tryWrite?.Invoke(message, field) == true) continue;
            object? value = field.Accessor.GetValue(message);
            if (IsOmitted(message, field, value)) continue;
            json.WritePropertyName(field.Name);
            if (!field.IsRepeated)
            {
                WriteValue(json, field, value, tryWrite);
                continue;
            }

            json.WriteStartArray();
            foreach (object item in (IList)value) WriteValue(json, field, item, tryWrite);
            json.WriteEndArray();
        }
    }

    /// <summary>Writes a long message, and lets the caller send what has been written after each value.</summary>
    public static async ValueTask WriteObjectAsync(Utf8JsonWriter json, IMessage message, Func<ValueTask> flush)
    {
        json.WriteStartObject();
        foreach (FieldDescriptor field in message.Descriptor.Fields.InFieldNumberOrder())
        {
            object? value = field.Accessor.GetValue(message);
            if (IsOmitted(message, field, value)) continue;
            json.WritePropertyName(field.Name);
            if (field.IsRepeated) json.WriteStartArray();
            foreach (object item in field.IsRepeated ? (IList)value : new[] { value })
            {
                if (item is IMessage inner) await WriteObjectAsync(json, inner, flush).ConfigureAwait(false);
                else WriteValue(json, field, item);
                await flush().ConfigureAwait(false);
            }

            if (field.IsRepeated) json.WriteEndArray();
        }

        json.WriteEndObject();
    }

    private static bool IsOmitted(IMessage message, FieldDescriptor field, object value) =>
        field.HasPresence ? !field.Accessor.HasValue(message) : IsZero(value);

    private static bool IsZero(object value) =>
        value is 0L or 0UL or 0 or 0U or false or "" or ByteString { IsEmpty: true } or IList { Count: 0 } || (value is Enum && NumberOf(value) == 0);

    private static int NumberOf(object value) => Convert.ToInt32(value, CultureInfo.InvariantCulture);

    private static void WriteValue(Utf8JsonWriter json, FieldDescriptor field, object value, Func<IMessage, FieldDescriptor, bool>? tryWrite = null)
    {
        switch (value)
        {
            case IMessage message:
                json.WriteStartObject();
                WriteFields(json, message, tryWrite);
                json.WriteEndObject();
                break;
            case ByteString bytes:
                json.WriteBase64StringValue(bytes.Span);
                break;
            case bool flag:
                json.WriteBooleanValue(flag);
                break;
            case string or long or ulong:
                json.WriteStringValue(Convert.ToString(value, CultureInfo.InvariantCulture));
                break;
            case Enum when field.EnumType.FindValueByNumber(NumberOf(value)) is { } known:
                json.WriteStringValue(known.Name);
                break;
            default:
                json.WriteNumberValue(Convert.ToInt64(value, CultureInfo.InvariantCulture));
                break;
        }
    }
}
