using System.Text;

namespace DEngine;

/// <summary>Handles the byte order mark with which a file declares its encoding.</summary>
internal static class ByteOrderMark
{
    /// <summary>Returns the text after the byte order mark, as UTF-8. Text without a mark is assumed to be UTF-8.</summary>
    /// <exception cref="DecoderFallbackException">The text has a UTF-16 byte order mark, but is not valid UTF-16.</exception>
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
