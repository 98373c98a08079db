using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace DEngine.Server.Http;

/// <summary>
/// Writes an excerpt as fields of the object that is open: <c>NAME</c> if it is a whole JSON value, else <c>NAME_text</c> or <c>NAME_base64</c>. One that is cut
/// also has <c>NAME_is_cut</c>, and <c>NAME_bytes</c> if its length is known.
/// </summary>
internal static class ExcerptJson
{
    /// <summary>Of an answer, which has its excerpts a few levels down.</summary>
    public const int AnswerDepthMax = DepthMax + 8;

    /// <summary>No state is deeper.</summary>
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
            // An answer is one line. In valid JSON these bytes can only be white space.
            byte[] line = text.ToArray();
            line.AsSpan().ReplaceAny(LineBreaks, (byte)' ');
            json.WritePropertyName(name);
            json.WriteRawValue(line, skipInputValidation: true);
        }

        if (!excerpt.IsCut) return;
        json.WriteBoolean($"{name}_is_cut", true);
        if (excerpt.Length is { } length) json.WriteNumber($"{name}_bytes", length);
    }

    /// <summary>Drops the part of a character that a cut has left.</summary>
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
