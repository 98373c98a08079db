using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace DEngine.Server.Http;

/// <summary>
/// Writes an excerpt (the first bytes of a command, reply or state) as fields of the current object: <c>NAME</c> if it is a complete JSON
/// value, and otherwise <c>NAME_text</c> or <c>NAME_base64</c>. A truncated excerpt also gets <c>NAME_is_cut</c>, and <c>NAME_bytes</c> if
/// its full length is known.
/// </summary>
internal static class ExcerptJson
{
    /// <summary>The maximum JSON depth of a response, whose excerpts are nested a few levels down.</summary>
    public const int ResponseDepthMax = DepthMax + 8;

    /// <summary>The maximum JSON depth of an excerpt. No state machine's state is deeper.</summary>
    private const int DepthMax = 256;

    private static readonly SearchValues<byte> LineBreaks = SearchValues.Create("\r\n\t"u8);

    public static void Write(Utf8JsonWriter json, string name, ByteExcerpt? excerpt)
    {
        if (excerpt is null) return;
        ReadOnlySpan<byte> bytes = excerpt.Start.Span, text = excerpt.IsCut ? WithoutBrokenEnd(bytes) : bytes;
        if (!Utf8.IsValid(text))
        {
            json.WriteBase64String($"{name}_base64", bytes);
        }
        else if (excerpt.IsCut || !IsJson(text))
        {
            json.WriteString($"{name}_text", text);
        }
        else
        {
            // A response must be a single line. In valid JSON, these bytes can only be white space, so they can be replaced.
            byte[] line = text.ToArray();
            line.AsSpan().ReplaceAny(LineBreaks, (byte)' ');
            json.WritePropertyName(name);
            json.WriteRawValue(line, skipInputValidation: true);
        }

        if (!excerpt.IsCut) return;
        json.WriteBoolean($"{name}_is_cut", true);
        if (excerpt.Length is { } length) json.WriteNumber($"{name}_bytes", length);
    }

    /// <summary>Removes an incomplete UTF-8 character that truncation has left at the end.</summary>
    public static ReadOnlySpan<byte> WithoutBrokenEnd(ReadOnlySpan<byte> bytes) =>
        Rune.DecodeLastFromUtf8(bytes, out _, out int length) == OperationStatus.NeedMoreData ? bytes[..^length] : bytes;

    private static bool IsJson(ReadOnlySpan<byte> text)
    {
        try
        {
            var reader = new Utf8JsonReader(text, new JsonReaderOptions { MaxDepth = DepthMax });
            return reader.Read() && reader.TrySkip() && !reader.Read();
        }
        catch (JsonException)
        {
            return false;
        }
    }
}
