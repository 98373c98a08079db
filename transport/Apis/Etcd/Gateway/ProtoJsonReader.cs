using System.Buffers;
using System.Collections;
using System.Globalization;
using System.Numerics;
using System.Text.Json;
using DEngine.Etcd.Serving;
using DEngine.Protocol.KeyValue;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;

namespace DEngine.Etcd.Gateway;

/// <summary>
/// Reads a request as etcd's gateway does: fields may use either spelling, numbers may be bare or quoted, null means absent, and unknown fields are ignored.
/// Protobuf's own parser is unsuitable, because it rounds a bare lease ID to 53 bits, and reads a misspelled enum name as the first value.
/// </summary>
internal static class ProtoJsonReader
{
    /// <summary>The maximum JSON depth. A nested transaction takes three levels, and the store applies its own limit to the nesting.</summary>
    private const int DepthMax = 128;

    /// <summary>An upper bound on the JSON tokens of a condition or an operation, even with every field set.</summary>
    private const int TokensPerPart = 64;

    /// <summary>Reads the next value of a body into an empty message.</summary>
    /// <param name="bytes">The bytes received so far. On return, it holds the bytes that follow the value.</param>
    /// <param name="isLast">Whether the body ends with these bytes.</param>
    /// <param name="message">The message to fill. It is unchanged unless a complete value is available.</param>
    /// <param name="partsMax">See <see cref="TxnRules.PartsMax"/>.</param>
    /// <returns>False if the bytes do not contain a complete value.</returns>
    /// <exception cref="RpcException">The value is not valid JSON, or not a valid message of this type.</exception>
    public static bool TryRead(ref ReadOnlySequence<byte> bytes, bool isLast, IMessage message, int partsMax = StoreLimits.PartsMax)
    {
        SequenceReader<byte> start = new(bytes);
        _ = start.AdvancePastAny(" \t\r\n"u8);
        bytes = start.UnreadSequence;
        if (bytes.IsEmpty) return false;
        try
        {
            Utf8JsonReader reader = new(bytes, isLast, new JsonReaderState(new JsonReaderOptions { MaxDepth = DepthMax + 1 }));
            RequestShape shape = new(message.Descriptor, partsMax);
            Measure(reader, shape);
            if (!JsonDocument.TryParseValue(ref reader, out JsonDocument? document)) return false;
            using (document) _ = Fill(message, document.RootElement, ref shape);
            bytes = bytes.Slice(reader.BytesConsumed);
            return true;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw Invalid($"the body is not JSON: {e.Message}");
        }
    }

    /// <summary>
    /// Checks the depth and the number of tokens of the next value. This bounds the recursion and the memory of the parsed document, which takes 12 bytes per
    /// token.
    /// </summary>
    private static void Measure(Utf8JsonReader reader, in RequestShape shape)
    {
        for (int tokens = 1; reader.Read(); tokens++)
        {
            if (reader.CurrentDepth >= DepthMax) throw RequestShape.TooDeep();
            if (tokens > TokensPerPart * shape.PartsMax) throw shape.TooLong();
            if (reader is { CurrentDepth: 0, TokenType: not (JsonTokenType.StartObject or JsonTokenType.StartArray) }) return;
        }
    }

    private static IMessage Fill(IMessage message, JsonElement json, ref RequestShape shape)
    {
        if (json.ValueKind == JsonValueKind.Null) return message;
        if (json.ValueKind != JsonValueKind.Object) throw Invalid($"a {message.Descriptor.Name} must be a JSON object");
        int count = 0;
        foreach (JsonProperty property in json.EnumerateObject())
        {
            if (property.Value.ValueKind == JsonValueKind.Null || Find(message.Descriptor, property) is not { } field) continue;
            if (!field.IsRepeated)
            {
                shape.OnField(++count);
                field.Accessor.SetValue(message, ValueOf(field, property.Value, ref shape));
                continue;
            }

            if (property.Value.ValueKind != JsonValueKind.Array) throw Invalid($"{field.Name} must be an array");
            shape.OnItems(property.Value.GetArrayLength());
            IList items = (IList)field.Accessor.GetValue(message);
            foreach (JsonElement item in property.Value.EnumerateArray()) _ = items.Add(ValueOf(field, item, ref shape));
        }

        return message;
    }

    private static FieldDescriptor? Find(MessageDescriptor message, JsonProperty property)
    {
        IList<FieldDescriptor> fields = message.Fields.InDeclarationOrder();
        for (int i = 0; i < fields.Count; i++)
        {
            if (property.NameEquals(fields[i].Name) || property.NameEquals(fields[i].JsonName)) return fields[i];
        }

        return null;
    }

    private static object ValueOf(FieldDescriptor field, JsonElement json, ref RequestShape shape) => field.FieldType switch
    {
        FieldType.Message => Fill(field.MessageType.Parser.ParseFrom(ByteString.Empty), json, ref shape),
        FieldType.Bytes => json.ValueKind == JsonValueKind.String && json.TryGetBytesFromBase64(out byte[]? bytes)
            ? UnsafeByteOperations.UnsafeWrap(bytes)
            : throw Invalid($"{field.Name} must be a string in base64"),
        FieldType.String => json.ValueKind == JsonValueKind.String ? json.GetString()! : throw Invalid($"{field.Name} must be a string"),
        FieldType.Bool =>
            json.ValueKind is JsonValueKind.True or JsonValueKind.False ? json.GetBoolean() : throw Invalid($"{field.Name} must be true or false"),
        FieldType.Enum => EnumOf(field, json),
        FieldType.Int64 => NumberOf<long>(field, json),
        FieldType.UInt64 => NumberOf<ulong>(field, json),
        FieldType.Int32 => NumberOf<int>(field, json),
        FieldType.UInt32 => NumberOf<uint>(field, json),
        _ => throw new NotSupportedException($"The protobuf field {field.FullName} is of type {field.FieldType}, which the JSON gateway does not support"),
    };

    private static object EnumOf(FieldDescriptor field, JsonElement json)
    {
        int number = json.ValueKind != JsonValueKind.String ? NumberOf<int>(field, json)
            : field.EnumType.Values.FirstOrDefault(value => json.ValueEquals(value.Name))?.Number
            ?? throw Invalid($"{field.Name} must be one of {string.Join(", ", field.EnumType.Values.Select(value => value.Name))}");
        return Enum.ToObject(field.EnumType.ClrType, number);
    }

    private static T NumberOf<T>(FieldDescriptor field, JsonElement json)
        where T : struct, IBinaryInteger<T>, IMinMaxValue<T> =>
        T.TryParse(json.ValueKind == JsonValueKind.String ? json.GetString() : json.GetRawText(),
            NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out T number)
            ? number
            : throw Invalid($"{field.Name} must be a whole number from {T.MinValue} to {T.MaxValue}");

    private static RpcException Invalid(string message) => EtcdErrors.Own(StatusCode.InvalidArgument, message);
}
