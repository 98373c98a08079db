using System.Text;
using System.Text.Json;

namespace DEngine.Simulation.Checking.Histories;

/// <summary>
/// Reads a history from JSON Lines (one JSON object per line). Parsing is strict, and stops with an error at the first invalid line, because a misread history
/// would produce a wrong verdict.
/// </summary>
/// <remarks>
/// Blank lines, Jepsen's nemesis lines and fields that other tools add are ignored. If the lines have no <c>key</c> field, either the history describes a
/// single register, or each value is a Jepsen key-value pair.
/// </remarks>
public static class HistoryReader
{
    private const string Functions = "read, write, cas, append, delete";
    private static readonly string[] Known = ["process", "type", "f", "key", "value", "time"];

    /// <summary>Reads a history to the end of <paramref name="input"/>, and leaves the reader open.</summary>
    /// <exception cref="HistoryFormatException">A line is malformed, or is inconsistent with the preceding lines.</exception>
    public static History Read(TextReader input)
    {
        ArgumentNullException.ThrowIfNull(input);
        var recorder = new HistoryRecorder();
        byte[] buffer = new byte[1024];
        bool? haveKeys = null;
        for (int lineNumber = 1; input.ReadLine() is { } read; lineNumber++)
        {
            // Concatenated files can have a byte order mark at the start of each part.
            string line = read.TrimStart('\uFEFF');
            if (string.IsNullOrWhiteSpace(line))
                continue;
            int sizeMax = Encoding.UTF8.GetMaxByteCount(line.Length);
            if (buffer.Length < sizeMax)
                buffer = new byte[sizeMax];
            int size = Encoding.UTF8.GetBytes(line, buffer);
            try
            {
                if (IsOfNemesis(line))
                    continue;
                Fields fields = Parse(buffer.AsSpan(0, size));
                HistoryEvent happened = Complete(fields);
                if ((haveKeys ??= fields.Key is not null) != (fields.Key is not null))
                    throw new LineException(
                        $"field \"key\" is missing {(fields.Key is null ? "here, and earlier lines have it" : "in earlier lines, and this one has it")}");
                if (recorder.TryAdd(happened) is { } reason)
                    throw new LineException(reason);
            }
            catch (LineException e)
            {
                throw new HistoryFormatException(lineNumber, e.Message);
            }
            catch (JsonException e)
            {
                throw new HistoryFormatException(lineNumber, $"not valid JSON at byte {e.BytePositionInLine + 1}{HintFor(line.Trim())}");
            }
        }

        return recorder.ToHistory();
    }

    /// <summary>
    /// Returns true if the line belongs to Jepsen's nemesis, which injects faults. The nemesis is not a client, and its lines may contain anything.
    /// </summary>
    private static bool IsOfNemesis(string line)
    {
        if (!line.Contains("nemesis\"", StringComparison.Ordinal))
            return false;
        using JsonDocument json = JsonDocument.Parse(line);
        return json.RootElement.ValueKind == JsonValueKind.Object && json.RootElement.TryGetProperty("process", out JsonElement process)
            && process.ValueKind == JsonValueKind.String && (process.ValueEquals("nemesis") || process.ValueEquals(":nemesis"));
    }

    private static string HintFor(string line) => line switch
    {
        ['\0', ..] or [_, '\0', ..] => "; the line has zero bytes, so save the file as UTF-8",
        ['{', ':', ..] or ['#', 'j', ..] => "; this looks like EDN: convert each operation to a JSON object",
        ['{'] or [.., ','] => "; write each object on one line, with no comma after it: jq -c . FILE",
        _ => "",
    };

    private static Fields Parse(ReadOnlySpan<byte> line)
    {
        var json = new Utf8JsonReader(line);
        if (!json.Read() || json.TokenType != JsonTokenType.StartObject)
            throw new LineException(
                $"not a JSON object{(json.TokenType == JsonTokenType.StartArray ? "; convert the array to one object per line: jq -c '.[]' FILE" : "")}");
        var fields = new Fields();
        while (json.Read() && json.TokenType == JsonTokenType.PropertyName)
        {
            string name = Text(ref json);
            json.Read();
            ReadField(ref json, name, fields);
        }

        if (json.Read())
            throw new LineException("more than one JSON value on the line");
        RejectTypos(fields);
        return fields;
    }

    /// <summary>
    /// Rejects unknown fields that look like misspellings of known ones. A misspelled "key" would otherwise merge all keys into one register.
    /// </summary>
    private static void RejectTypos(Fields fields)
    {
        foreach (string name in fields.Names.Where(name => !Known.Contains(name)))
        {
            if (Array.Find(Known, known => Resembles(name.ToLowerInvariant(), known) && !fields.Names.Contains(known)) is { } meant)
                throw new LineException($"unknown field {HistoryValue.From(name)}; did you mean \"{meant}\"? The known fields are {string.Join(", ", Known)}");
        }

        static bool Resembles(string name, string known) =>
            name == known[..1] || name == known + "s" || name.Order().SequenceEqual(known.Order());
    }

    private static void ReadField(ref Utf8JsonReader json, string name, Fields fields)
    {
        fields.Names.Add(name);
        switch (name)
        {
            case "process":
                Set(ref fields.Process, Integer(ref json, name), name);
                break;
            case "time":
                Set(ref fields.Time, Integer(ref json, name), name);
                break;
            case "key":
                bool isKey = json.TokenType is JsonTokenType.String or JsonTokenType.Number;
                Set(ref fields.Key, isKey ? Scalar(ref json).Text : throw new LineException("field \"key\" must be a string or a number"), name);
                break;
            case "type":
                string type = String(ref json, name);
                Set(ref fields.Type, HistoryNames.Type(type) ?? throw NotAmong(name, type, "invoke, ok, fail, info"), name);
                break;
            case "f":
                string function = String(ref json, name);
                HistoryFunction known = HistoryNames.Function(function) ?? throw NotAmong(name, function, Functions);
                Set(ref fields.Function, known, name);
                break;
            case "value":
                Set(ref fields.Values, Values(ref json, fields), name);
                break;
            default:
                json.Skip();
                break;
        }
    }

    private static HistoryEvent Complete(Fields fields)
    {
        long process = fields.Process ?? throw Missing("process");
        HistoryEventType type = fields.Type ?? throw Missing("type");
        HistoryFunction function = fields.Function ?? throw Missing("f");
        long time = fields.Time ?? throw Missing("time");
        HistoryValue[]? values = fields.Values;
        if (fields.Key is null && values is [{ Kind: HistoryValueKind.Text or HistoryValueKind.Number } key, _, ..]
            && fields.IsNested == (function is HistoryFunction.Cas))
            (fields.Key, values) = (key.Text, values[1..]);
        else if (fields.IsNested)
            throw new LineException("an array value must be [old,new] for a cas or, on a line without \"key\", [key,value] or [key,[old,new]]");
        bool absent = values is null or [{ Kind: HistoryValueKind.Null }];

        if (type is HistoryEventType.Ok && function is HistoryFunction.Read && values is null)
            throw new LineException("the ok of a read must say what was read: field \"value\" is missing");
        if (type is HistoryEventType.Invoke && function is HistoryFunction.Write or HistoryFunction.Append && values is null)
            throw Missing("value");
        if (function is HistoryFunction.Delete && !absent)
            throw new LineException("a delete must not have a value");
        if (function is HistoryFunction.Cas)
        {
            if (type is not HistoryEventType.Invoke && absent)
                values = [default, default];
            if (values is not { Length: 2 })
                throw new LineException("the value of a cas must be [old,new]");
        }
        else if (values is { Length: 2 })
        {
            throw new LineException($"the value of {HistoryNames.Of(function)} must be a string, a number or null, not an array");
        }

        return new HistoryEvent(process, type, function, fields.Key ?? "", values?[0] ?? default, values is { Length: 2 } ? values[1] : default, time);
    }

    /// <summary>Reads a single value, a pair of values, or the three values of [key,[old,new]].</summary>
    private static HistoryValue[] Values(ref Utf8JsonReader json, Fields fields)
    {
        if (json.TokenType != JsonTokenType.StartArray)
            return [Scalar(ref json)];
        var values = new List<HistoryValue>(2);
        while (json.Read() && json.TokenType != JsonTokenType.EndArray)
        {
            if (values.Count == 1 && json.TokenType == JsonTokenType.StartArray && json.CurrentDepth == 2)
            {
                values.AddRange(Values(ref json, fields));
                fields.IsNested = true;
            }
            else
            {
                values.Add(Scalar(ref json));
            }
        }

        return values.Count == (fields.IsNested ? 3 : 2) ? [.. values] : throw new LineException("an array value must be [old,new] for a cas");
    }

    private static HistoryValue Scalar(ref Utf8JsonReader json)
    {
        switch (json.TokenType)
        {
            case JsonTokenType.Null:
                return HistoryValue.Null;
            case JsonTokenType.True:
            case JsonTokenType.False:
                return HistoryValue.From(json.GetBoolean());
            case JsonTokenType.String:
                return HistoryValue.From(Text(ref json));
            case JsonTokenType.Number:
                return HistoryValue.TryFromJsonNumber(json.ValueSpan, out HistoryValue number)
                    ? number
                    : throw new LineException("a number's exponent is out of range");
            default:
                throw new LineException("a value must be a string, a number, true, false or null");
        }
    }

    private static long Integer(ref Utf8JsonReader json, string name) =>
        json.TokenType == JsonTokenType.Number && json.TryGetInt64(out long value)
            ? value
            : throw new LineException($"field \"{name}\" must be a 64-bit integer");

    private static string String(ref Utf8JsonReader json, string name) =>
        json.TokenType == JsonTokenType.String ? Text(ref json) : throw new LineException($"field \"{name}\" must be a string");

    // The JSON reader detects an escaped unpaired surrogate only when the string is extracted.
    private static string Text(ref Utf8JsonReader json)
    {
        try
        {
            return json.GetString() ?? throw new LineException("a string is missing");
        }
        catch (InvalidOperationException)
        {
            throw new LineException("a string is not valid Unicode");
        }
    }

    private static void Set<T>(ref T? field, T value, string name) where T : struct =>
        field = field is null ? value : throw Twice(name);

    private static void Set<T>(ref T? field, T value, string name) where T : class =>
        field = field is null ? value : throw Twice(name);

    private static LineException Twice(string name) => new($"field \"{name}\" appears twice");

    private static LineException Missing(string name) => new($"field \"{name}\" is missing");

    private static LineException NotAmong(string name, string found, string allowed) =>
        new($"field \"{name}\" is {HistoryValue.From(found)}; the allowed values are {allowed}");

    private sealed class Fields
    {
        public long? Process;
        public long? Time;
        public HistoryEventType? Type;
        public HistoryFunction? Function;
        public string? Key;
        public HistoryValue[]? Values;
        public bool IsNested;

        public List<string> Names { get; } = [];
    }

    private sealed class LineException(string reason) : Exception(reason);
}
