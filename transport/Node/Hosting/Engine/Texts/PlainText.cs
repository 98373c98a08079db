using System.Globalization;
using System.Text;

namespace DEngine.Engine.Texts;

/// <summary>Keeps users' text from acting on the terminal or the viewer that shows it.</summary>
internal static class PlainText
{
    /// <summary>For a log. Line ends become <c>" | "</c>, and whatever else moves the cursor, reorders text or is invisible is written like <c>\u001b</c>.</summary>
    public static string OneLine(string text)
    {
        if (!text.AsSpan().ContainsAnyExceptInRange(' ', '~')) return text;
        StringBuilder line = new(text.Length);
        foreach (Rune rune in text.ReplaceLineEndings(" | ").EnumerateRunes())
        {
            // Emoji and several scripts need the two joiners.
            bool acts = rune.Value is not ('\u200C' or '\u200D') && Rune.GetUnicodeCategory(rune) is UnicodeCategory.Control or UnicodeCategory.Format;
            if (acts) line.Append(CultureInfo.InvariantCulture, $"\\u{rune.Value:x4}");
            else line.Append(rune.ToString());
        }

        return line.ToString();
    }
}
