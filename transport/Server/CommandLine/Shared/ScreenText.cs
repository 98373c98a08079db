using System.Buffers;
using System.Globalization;
using System.Text;

namespace DEngine.Server.CommandLine.Shared;

/// <summary>Escapes user-supplied text so that a terminal prints it instead of interpreting it.</summary>
internal static class ScreenText
{
    private const int ZeroWidthNonJoiner = 0x200C;
    private const int ZeroWidthJoiner = 0x200D;

    /// <summary>
    /// Returns whether a character moves the cursor, reorders text or is invisible. The two joiners are exempt, because emoji and several scripts need them.
    /// </summary>
    public static bool IsControl(Rune rune) => rune.Value is not (ZeroWidthNonJoiner or ZeroWidthJoiner) && Rune.GetUnicodeCategory(rune)
        is UnicodeCategory.Control or UnicodeCategory.Format or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator;

    /// <summary>Returns plain text unchanged, and anything else escaped as <c>$'a\nb'</c>, which bash and zsh can read back.</summary>
    /// <param name="bytes">A key or a value.</param>
    /// <param name="keepsLines">Whether line breaks and tabs count as plain text. Use it where nothing but this text is printed.</param>
    public static string Show(ReadOnlySpan<byte> bytes, bool keepsLines = false)
    {
        string text = Encoding.UTF8.GetString(bytes);
        string rest = keepsLines ? text.Replace("\r\n", "", StringComparison.Ordinal) : text;
        bool isPlain = System.Text.Unicode.Utf8.IsValid(bytes) && !text.StartsWith("$'", StringComparison.Ordinal)
            && !rest.EnumerateRunes().Any(rune => IsControl(rune) && !(keepsLines && rune.Value is ('\n' or '\t')));
        return isPlain ? text : Escape(bytes);
    }

    /// <summary>Quotes text as a single shell word on one line.</summary>
    public static string Quote(string text) =>
        text.EnumerateRunes().Any(rune => IsControl(rune) || rune.Value == '\'') ? Escape(Encoding.UTF8.GetBytes(text)) : $"'{text}'";

    private static string Escape(ReadOnlySpan<byte> bytes)
    {
        StringBuilder text = new("$'");
        while (!bytes.IsEmpty)
        {
            bool isText = Rune.DecodeFromUtf8(bytes, out Rune rune, out int length) == OperationStatus.Done;
            if (rune.Value is '\n' or '\r' or '\t' or '\\' or '\'')
                text.Append('\\').Append(rune.Value switch { '\n' => 'n', '\r' => 'r', '\t' => 't', _ => (char)rune.Value });
            else if (isText && !IsControl(rune))
                text.Append(rune);
            else
                foreach (byte part in bytes[..length]) text.Append(CultureInfo.InvariantCulture, $"\\x{part:x2}");
            bytes = bytes[length..];
        }
        return text.Append('\'').ToString();
    }
}
