using System.Globalization;
using System.Text;

namespace DEngine.Engine.Texts;

/// <summary>Escapes user-supplied text so that it cannot control the terminal or viewer that displays it.</summary>
internal static class PlainText
{
    /// <summary>
    /// Escapes text for a log. Line endings become <c>" | "</c>. Other characters that move the cursor, reorder text or are invisible are escaped like
    /// <c>\u001b</c>.
    /// </summary>
    public static string OneLine(string text)
    {
        if (!text.AsSpan().ContainsAnyExceptInRange(' ', '~')) return text;
        StringBuilder line = new(text.Length);
        foreach (Rune rune in text.ReplaceLineEndings(" | ").EnumerateRunes())
        {
            // Emoji and several scripts need the two joiners.
            bool acts = rune.Value is not ('\u200C' or '\u200D') && Rune.GetUnicodeCategory(rune) is UnicodeCategory.Control or UnicodeCategory.Format;
            if (acts) line.Append(CultureInfo.InvariantCulture, $"\\u{rune.Value:x4}");
            else line.Append(rune);
        }

        return line.ToString();
    }
}
