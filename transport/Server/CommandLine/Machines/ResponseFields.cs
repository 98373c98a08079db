using System.Globalization;
using System.Text;
using System.Text.Json;
using DEngine.Server.CommandLine.Shared;
using DEngine.Server.Http;

namespace DEngine.Server.CommandLine.Machines;

/// <summary>
/// Reads the fields of a response that contains the application's own JSON. Text that a user may have written is returned as a single line that a terminal
/// cannot interpret as control sequences.
/// </summary>
internal readonly struct ResponseFields(JsonElement element)
{
    public static ResponseFields Parse(byte[] body) => new(JsonElement.Parse(body, new JsonDocumentOptions { MaxDepth = ExcerptJson.ResponseDepthMax }));

    public long Number(string name) => element.GetProperty(name).GetInt64();

    /// <summary>Returns a number, or null if the field is missing.</summary>
    public long? FindNumber(string name) => element.TryGetProperty(name, out JsonElement number) ? number.GetInt64() : null;

    public IEnumerable<long> Numbers(string name) => element.GetProperty(name).EnumerateArray().Select(static number => number.GetInt64());

    /// <summary>Returns a date formatted in UTC with millisecond precision, or null if the field is missing.</summary>
    public string? Date(string name) => element.TryGetProperty(name, out JsonElement date)
        ? date.GetDateTimeOffset().UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture)
        : null;

    public bool Is(string name) => element.TryGetProperty(name, out JsonElement flag) && flag.ValueKind == JsonValueKind.True;

    public ResponseFields? Object(string name) => element.TryGetProperty(name, out JsonElement inner) ? new ResponseFields(inner) : null;

    /// <summary>Returns the items of an array. The result is empty if the field is missing, as when the node's release does not send it.</summary>
    public ResponseFields[] List(string name) =>
        element.TryGetProperty(name, out JsonElement list) ? [.. list.EnumerateArray().Select(static item => new ResponseFields(item))] : [];

    /// <summary>Returns a string without escaping it, or null if the field is missing.</summary>
    public string? RawText(string name) => element.TryGetProperty(name, out JsonElement text) ? text.GetString() : null;

    /// <summary>Returns a string that is escaped for display, or null if the field is missing.</summary>
    public string? Text(string name) => RawText(name) is { } text ? ScreenText.Show(Encoding.UTF8.GetBytes(text)) : null;

    public MachineResponseBody AsMachine() => new(
        RawText("name")!, (int)Number("version"), Number("compared_index"), RawText("problem"),
        element.GetProperty("members").Deserialize(ApiJson.Default.MachineMemberResponseBodyArray)!,
        (int?)FindNumber("schema_version"), RawText("migration_problem"));

    /// <summary>Formats an excerpt that <see cref="ExcerptJson"/> has written, or returns null if there is none.</summary>
    public string? Excerpt(string name)
    {
        string? shown = element.TryGetProperty(name, out JsonElement json) ? json.GetRawText()
            : element.TryGetProperty($"{name}_base64", out JsonElement bytes) ? $"0x{Convert.ToHexStringLower(bytes.GetBytesFromBase64())}"
            : Text($"{name}_text");
        return !Is($"{name}_is_cut") ? shown : element.TryGetProperty($"{name}_bytes", out JsonElement length) ? $"{shown}… ({length} bytes)" : $"{shown}…";
    }
}
