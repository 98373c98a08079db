using System.Text;

namespace DEngine;

/// <summary>
/// Decodes text as UTF-8, or in the encoding that its byte order mark declares. Invalid UTF-8 causes a <see cref="DecoderFallbackException"/>.
/// </summary>
internal static class TextInput
{
    /// <summary>Without its own byte order mark, the reader would replace this encoding with a lenient one when the text has that mark.</summary>
    private static readonly UTF8Encoding Strict = new(encoderShouldEmitUTF8Identifier: true, throwOnInvalidBytes: true);

    public static StreamReader Open(Stream stream) => new(stream, Strict);

    /// <exception cref="DecoderFallbackException">The bytes are not valid in their encoding.</exception>
    public static string Decode(byte[] bytes)
    {
        using StreamReader reader = Open(new MemoryStream(bytes));
        string text = reader.ReadToEnd();

        // The reader's own encodings replace invalid bytes, which would change a key or a value without an error.
        if (reader.CurrentEncoding != Strict)
            _ = Encoding.GetEncoding(reader.CurrentEncoding.CodePage, EncoderFallback.ExceptionFallback, DecoderFallback.ExceptionFallback).GetCharCount(bytes);
        return text;
    }

    /// <summary>Returns whether JSON that begins with this byte can be parsed without being decoded and copied, because it has no byte order mark.</summary>
    public static bool IsPlainJson(byte first) => first is > 0 and < 0x80;
}
