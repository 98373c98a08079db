using System.Text;

namespace DEngine;

/// <summary>The byte order mark with which a saved file names its encoding.</summary>
internal static class TextMark
{
    /// <summary>The text behind the mark. Without one it is taken for UTF-8.</summary>
    /// <exception cref="DecoderFallbackException">It has the mark of UTF-16, and is none.</exception>
    public static ReadOnlySpan<byte> ToUtf8(ReadOnlySpan<byte> text) => text switch
    {
        [0xEF, 0xBB, 0xBF, .. var rest] => rest,
        [0xFF, 0xFE, .. var rest] => FromUtf16(rest, bigEndian: false),
        [0xFE, 0xFF, .. var rest] => FromUtf16(rest, bigEndian: true),
        _ => text,
    };

    private static byte[] FromUtf16(ReadOnlySpan<byte> text, bool bigEndian) =>
        Encoding.UTF8.GetBytes(new UnicodeEncoding(bigEndian, byteOrderMark: false, throwOnInvalidBytes: true).GetString(text));
}
