using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using DEngine.Network.Limits;
using DEngine.Protocol.KeyValue;

namespace DEngine.Server.Http;

/// <summary>
/// Reads request bodies strictly: one JSON object with only known fields, each at most once and of the right type. The content type is ignored, so that a plain
/// <c>curl -d</c> works.
/// </summary>
internal static class RequestReader
{
    /// <summary>Bounds the cost of reading a list of node IDs. The engine enforces the exact limit of each admin request.</summary>
    private const int NodeNumbersMax = 1024;

    /// <summary>
    /// The fields for which null means absent, because serializers write null for fields that are not set. A delete's limit is excluded, because ignoring it
    /// would delete more keys.
    /// </summary>
    private const RequestFields Nullable = RequestFields.Encoding | RequestFields.TtlSecs | RequestFields.Lease;

    private static readonly (RequestFields Field, string Name)[] Names =
    [
        (RequestFields.Key, "key"),
        (RequestFields.Prefix, "prefix"),
        (RequestFields.Value, "value"),
        (RequestFields.Expected, "expected"),
        (RequestFields.Encoding, "encoding"),
        (RequestFields.TtlSecs, "ttl_secs"),
        (RequestFields.Lease, "lease"),
        (RequestFields.Id, "id"),
        (RequestFields.Revision, "revision"),
        (RequestFields.NodeId, "node_id"),
        (RequestFields.Address, "address"),
        (RequestFields.GiveUp, "give_up"),
        (RequestFields.NodeIds, "node_ids"),
        (RequestFields.Remove, "remove"),
        (RequestFields.Name, "name"),
        (RequestFields.Index, "index"),
        (RequestFields.Limit, "limit"),
        (RequestFields.EmptyStore, "empty_store"),
        (RequestFields.DryRun, "dry_run"),
    ];

    /// <exception cref="ApiException">The body is not valid for this request. Nothing was executed.</exception>
    public static ValueTask<RequestBody> ReadAsync(
        HttpContext context, RequestFields required, RequestFields optional, HttpRequestLimits limits, long bytesMax) =>
        ReadAsync(context, limits, bytesMax, (required, optional),
            static (json, limits, fields) => Parse(json, fields.required, fields.required | fields.optional, limits));

    /// <exception cref="ApiException">The body is not a valid transaction. Nothing was executed.</exception>
    public static ValueTask<TxnRequest> ReadTxnAsync(HttpContext context, HttpRequestLimits limits) =>
        ReadAsync(context, limits, limits.TxnBodyBytesMax, 0, static (json, limits, _) => TxnReader.Parse(json, limits.Transactions.OperationsMax));

    /// <summary>Waits for the whole body, within the memory limits, and parses it.</summary>
    public static async ValueTask<TBody> ReadAsync<TState, TBody>(
        HttpContext context, HttpRequestLimits limits, long bytesMax, TState state, Func<ReadOnlySequence<byte>, HttpRequestLimits, TState, TBody> parse)
    {
        if (context.Request.ContentLength > bytesMax)
            throw TooLarge(bytesMax);

        // A short body is not charged to a budget, so its caller need not be looked up.
        ByteBudget memory = context.Request.ContentLength <= ByteBudget.FreeBytes ? limits.Memory : limits.MemoryFor(context);
        if (!memory.HasRoomFor(context.Request.ContentLength ?? 0))
            throw new ApiException(ApiError.NoCapacity);

        // The bytes received are charged, not the announced length. Otherwise a few slow bodies would block all others.
        long held = 0;
        PipeReader reader = context.Request.BodyReader;
        try
        {
            ReadResult read = await reader.ReadAsync(context.RequestAborted).ConfigureAwait(false);
            while (!read.IsCompleted && read.Buffer.Length <= bytesMax)
            {
                bool hasCapacity = memory.TryHold(ref held, read.Buffer.Length);
                reader.AdvanceTo(hasCapacity ? read.Buffer.Start : read.Buffer.End, read.Buffer.End);
                if (!hasCapacity)
                    throw new ApiException(ApiError.NoCapacity);
                read = await reader.ReadAsync(context.RequestAborted).ConfigureAwait(false);
            }

            try
            {
                RequestNotes.Of(context)?.Bytes += read.Buffer.Length;
                return read.Buffer.Length > bytesMax ? throw TooLarge(bytesMax) : parse(read.Buffer, limits, state);
            }
            finally
            {
                reader.AdvanceTo(read.Buffer.End);
            }
        }
        catch (BadHttpRequestException)
        {
            // A body that is too slow fails on the single thread that runs the timeouts of all connections. Yield, because writing thousands of responses there
            // would delay that thread.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            throw;
        }
        finally
        {
            memory.Release(ref held);
        }
    }

    /// <summary>Parses a body that is already in memory. The result holds no reference to the buffer.</summary>
    public static RequestBody Parse(ReadOnlySequence<byte> json, RequestFields required, RequestFields allowed, HttpRequestLimits limits)
    {
        json = WithoutByteOrderMark(json);
        if (json.IsEmpty)
        {
            return required == RequestFields.None
                ? new RequestBody()
                : throw Invalid($"the body is empty; expected {Show(allowed)}");
        }

        RequestBody body;
        try
        {
            body = ParseObject(json, allowed);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw Malformed(e, Show(allowed));
        }

        RequestFields missing = required & ~body.Given;
        if (missing != RequestFields.None)
            throw Invalid($"{NameOf(missing)} is missing; expected {Show(allowed)}");
        Validate(body, limits);
        return body;
    }

    /// <summary>
    /// Removes a byte order mark, and converts UTF-16 to UTF-8. Editors on Windows begin a file with a byte order mark, and Windows PowerShell saves files as
    /// UTF-16.
    /// </summary>
    public static ReadOnlySequence<byte> WithoutByteOrderMark(ReadOnlySequence<byte> json)
    {
        if (!new SequenceReader<byte>(json).TryPeek(out byte first) || TextInput.IsPlainJson(first)) return json;
        try
        {
            return new(System.Text.Encoding.UTF8.GetBytes(TextInput.Decode(json.ToArray())));
        }
        catch (DecoderFallbackException)
        {
            throw Invalid("the body is not valid UTF-8; send JSON in UTF-8");
        }
    }

    /// <summary>Converts an exception from the JSON reader to an invalid request error.</summary>
    public static ApiException Malformed(Exception error, string expected) => Invalid(error is JsonException e
        ? $"the body is not JSON at line {(e.LineNumber ?? 0) + 1}, byte {(e.BytePositionInLine ?? 0) + 1}: {FirstSentence(e.Message)}; expected {expected}"
        : "the body is not well-formed Unicode");

    private static RequestBody ParseObject(ReadOnlySequence<byte> json, RequestFields allowed)
    {
        Utf8JsonReader reader = new(json);
        RequestBody body = new();
        if (!reader.Read() || reader.TokenType != JsonTokenType.StartObject)
            throw Invalid($"the body is not a JSON object; expected {Show(allowed)}");

        TextSlots texts = default;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            (RequestFields field, string name) = FieldOf(ref reader, allowed);
            if (body.Has(field))
                throw Invalid($"{name} is given twice");
            _ = reader.Read();
            if (reader.TokenType == JsonTokenType.Null && (field & Nullable) != 0)
                continue;
            body.Given |= field;
            ReadField(ref reader, field, name, body, ref texts);
        }
        _ = reader.Read();

        body.Value = Decode(texts.Value, "value", body.IsBase64);
        // This is not a conditional expression, because a null array would be converted to an empty expected value instead of to null.
        if (texts.Expected is { } expected)
            body.Expected = Decode(expected, "expected", body.IsBase64);
        return body;
    }

    private static void ReadField(ref Utf8JsonReader reader, RequestFields field, string name, RequestBody body, ref TextSlots texts)
    {
        switch (field)
        {
            case RequestFields.Key or RequestFields.Prefix:
                body.Key = Text(ref reader, name);
                break;
            case RequestFields.Value:
                texts.Value = Text(ref reader, name);
                break;
            case RequestFields.Expected:
                texts.Expected = reader.TokenType == JsonTokenType.Null ? null : Text(ref reader, name);
                break;
            case RequestFields.Encoding:
                body.IsBase64 = ReadEncoding(ref reader);
                break;
            case RequestFields.NodeId:
                body.NodeId = NodeNumber(ref reader, field);
                break;
            case RequestFields.GiveUp:
                body.GiveUp = NodeNumbers(ref reader, field);
                break;
            case RequestFields.EmptyStore or RequestFields.DryRun:
                if (reader.TokenType is not (JsonTokenType.True or JsonTokenType.False)) throw Invalid($"{name} must be true or false");
                if (reader.GetBoolean()) body.Switches |= field;
                break;
            case RequestFields.TtlSecs:
                body.TimeToLive = LeaseFields.ReadTimeToLive(ref reader, name);
                break;
            case RequestFields.Lease or RequestFields.Id:
                body.Lease = LeaseFields.ReadId(ref reader, name);
                break;
            case RequestFields.Address:
                body.Address = System.Text.Encoding.UTF8.GetString(Text(ref reader, name));
                if (!NodeAddress.TryParse(body.Address, out _)) throw Invalid("address must be HOST:PORT, such as 10.0.0.4:9081");
                break;
            case RequestFields.Name:
                body.Name = System.Text.Encoding.UTF8.GetString(Text(ref reader, name));
                break;
            case RequestFields.Index or RequestFields.Revision:
                body.Index = reader.TokenType == JsonTokenType.Number && reader.TryGetInt64(out long index) && index > 0
                    ? index
                    : throw Invalid($"{name} must be a log index of 1 or greater");
                break;
            case RequestFields.Limit:
                body.Limit = reader.TokenType == JsonTokenType.Number && reader.TryGetInt32(out int limit) && limit is > 0 and <= StoreLimits.PageEntriesMax
                    ? limit
                    : throw Invalid($"limit must be a number from 1 to {StoreLimits.PageEntriesMax}");
                break;
            case RequestFields.NodeIds:
                body.NodeIds = NodeNumbers(ref reader, field);
                break;
            case RequestFields.Remove:
                body.Remove = NodeNumbers(ref reader, field);
                break;
            default:
                throw new ArgumentOutOfRangeException(nameof(field), field, "no such field");
        }
    }

    private static uint NodeNumber(ref Utf8JsonReader reader, RequestFields field) =>
        reader.TokenType == JsonTokenType.Number && reader.TryGetUInt32(out uint id) && id != 0
            ? id
            : throw Invalid($"{NameOf(field)} must be a number from 1 to 4294967295");

    private static List<uint> NodeNumbers(ref Utf8JsonReader reader, RequestFields field)
    {
        if (reader.TokenType != JsonTokenType.StartArray)
            throw Invalid($"{NameOf(field)} must be a list of node IDs");
        List<uint> nodes = [];
        while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
        {
            if (nodes.Count == NodeNumbersMax)
                throw Invalid($"{NameOf(field)} has more than {NodeNumbersMax} node IDs");
            nodes.Add(NodeNumber(ref reader, field));
        }
        return nodes;
    }

    private static (RequestFields Field, string Name) FieldOf(ref Utf8JsonReader reader, RequestFields allowed)
    {
        foreach ((RequestFields field, string name) in Names)
        {
            if ((allowed & field) != 0 && reader.ValueTextEquals(name))
                return (field, name);
        }
        string given = System.Text.Encoding.UTF8.GetString(reader.HasValueSequence ? reader.ValueSequence.ToArray() : reader.ValueSpan);
        throw Invalid($"\"{NamedFields.Shortened(given)}\" is not a field of this request; expected {Show(allowed)}");
    }

    public static byte[] Text(ref Utf8JsonReader reader, string name)
    {
        if (reader.TokenType != JsonTokenType.String)
            throw Invalid($"{name} must be a string");

        byte[] text = new byte[reader.HasValueSequence ? reader.ValueSequence.Length : reader.ValueSpan.Length];
        int length;
        try
        {
            length = reader.CopyString(text);
        }
        catch (InvalidOperationException)
        {
            throw Invalid($"{name} is not well-formed Unicode");
        }

        if (!Utf8.IsValid(text.AsSpan(0, length)))
            throw Invalid($"{name} is not well-formed UTF-8; send binary data as base64, with \"encoding\":\"base64\"");
        return length == text.Length ? text : text[..length];
    }

    private static bool ReadEncoding(ref Utf8JsonReader reader)
    {
        if (reader.TokenType == JsonTokenType.String)
        {
            if (reader.ValueTextEquals("base64"u8))
                return true;
            if (reader.ValueTextEquals("utf8"u8))
                return false;
        }
        throw Invalid("encoding must be \"utf8\" or \"base64\"");
    }

    public static byte[] Decode(byte[]? text, string name, bool isBase64)
    {
        if (text is null || !isBase64)
            return text ?? [];

        byte[] bytes = new byte[System.Buffers.Text.Base64.GetMaxDecodedFromUtf8Length(text.Length)];
        if (System.Buffers.Text.Base64.DecodeFromUtf8(text, bytes, out int read, out int written) != OperationStatus.Done || read != text.Length)
            throw Invalid($"{name} is not base64");
        return written == bytes.Length ? bytes : bytes[..written];
    }

    private static void Validate(RequestBody body, HttpRequestLimits limits)
    {
        if (body.Has(RequestFields.Key))
            ValidateKey(body.Key.Length, limits);
        if (body.Value.Length > limits.ValueBytesMax)
            throw TooLarge($"value has {body.Value.Length} bytes; at most {limits.ValueBytesMax} are allowed (raft.limits.max_value_bytes)");
        if (body.Expected is { } expected && expected.Length > limits.ValueBytesMax)
            throw TooLarge($"expected has {expected.Length} bytes; at most {limits.ValueBytesMax} are allowed (raft.limits.max_value_bytes)");
    }

    public static void ValidateKey(int bytes, HttpRequestLimits limits)
    {
        if (bytes == 0)
            throw Invalid("the key is empty; a key must have at least one byte");
        if (bytes > limits.KeyBytesMax)
            throw TooLarge($"the key has {bytes} bytes; at most {limits.KeyBytesMax} are allowed (raft.limits.max_key_bytes)");
    }

    private static string Show(RequestFields fields) =>
        "{" + string.Join(", ", Names.Where(n => (fields & n.Field) != 0).Select(n => $"\"{n.Name}\"")) + "}";

    /// <summary>Returns a field's name. If several flags are set, it returns the name of the first.</summary>
    private static string NameOf(RequestFields fields) => Names.First(n => (fields & n.Field) != 0).Name;

    private static string FirstSentence(string message)
    {
        int end = message.IndexOf(" LineNumber:", StringComparison.Ordinal);
        return (end < 0 ? message : message[..end]).Replace(" Change the reader options.", "", StringComparison.Ordinal).TrimEnd('.');
    }

    private static ApiException Invalid(string message) => new(ApiError.InvalidRequest(message));

    private static ApiException TooLarge(string message) => new(ApiError.TooLarge(message));

    private static ApiException TooLarge(long bytesMax) => TooLarge($"the body exceeds {bytesMax} bytes, a limit derived from raft.limits.max_value_bytes");

    /// <summary>Holds the fields that may be text or base64 until the whole body has been read, and the encoding is known.</summary>
    private struct TextSlots
    {
        public byte[]? Value;
        public byte[]? Expected;
    }
}
