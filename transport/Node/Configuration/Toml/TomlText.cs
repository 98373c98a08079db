using System.Globalization;
using System.Text;

namespace DEngine.Configuration.Toml;

/// <summary>Formats values for display in messages.</summary>
internal static class TomlText
{
    private const int ShownCharactersMax = 80;

    /// <summary>
    /// Formats the text as a TOML basic string. Control characters are escaped and long text is truncated, so that a message stays on one line.
    /// </summary>
    public static string Quote(string text)
    {
        StringBuilder quoted = new("\"");
        foreach (char c in Shorten(text, ShownCharactersMax))
        {
            _ = c switch
            {
                '"' => quoted.Append("\\\""),
                '\\' => quoted.Append("\\\\"),
                '\n' => quoted.Append("\\n"),
                '\r' => quoted.Append("\\r"),
                '\t' => quoted.Append("\\t"),
                _ when char.IsControl(c) => quoted.Append(CultureInfo.InvariantCulture, $"\\u{(int)c:X4}"),
                _ => quoted.Append(c),
            };
        }
        return quoted.Append('"').ToString();
    }

    /// <summary>Formats a token as it appears in the text, truncated if it is long. If it contains control characters, it is quoted and escaped.</summary>
    public static string Bare(string text, int charactersMax = ShownCharactersMax)
    {
        string shown = Shorten(text, charactersMax);
        return shown.Any(char.IsControl) ? Quote(shown) : shown;
    }

    private static string Shorten(string text, int charactersMax)
    {
        if (text.Length <= charactersMax)
            return text;

        int kept = char.IsHighSurrogate(text[charactersMax - 1]) ? charactersMax - 1 : charactersMax;
        return string.Concat(text.AsSpan(0, kept), "…");
    }
}
